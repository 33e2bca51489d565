// Keeps the file held-locks. See docs/internals/on-disk-format.md.
#include "xlators/features/index/held_locks.h"

#include <algorithm>
#include <mutex>

namespace ashlar {

Result<std::vector<Gfid>> HeldLocks::open(const std::string& path) {
  TRY_VOID(slots_.open(path));
  return slots_.left();
}

void HeldLocks::start() {
  slots_.clear();
  is_started_ = true;
}

bool HeldLocks::add(const Gfid& gfid, const LkOwner& owner) {
  if (!is_started_) return true;
  const std::lock_guard turn(mutex_);
  if (!objects_.contains(gfid)) {
    // The unlock of a removed object may never arrive, so the oldest record gives way.
    if (objects_.size() == DeferredEntries::slots_max)
      erase(std::ranges::min_element(objects_, {},
                                     [](const auto& one) { return one.second.last_lock; }));
    const std::optional<std::uint32_t> slot = slots_.add(gfid);
    if (!slot) return false;
    objects_[gfid].slot = *slot;
  }
  Object& object = objects_[gfid];
  object.last_lock = ++locks_;
  object.owners.push_back(owner);
  return true;
}

void HeldLocks::remove(const Gfid& gfid, const LkOwner& owner) {
  if (!objects_.contains(gfid)) return;
  const std::lock_guard turn(mutex_);
  const auto object = objects_.find(gfid);
  if (object == objects_.end()) return;
  std::vector<LkOwner>& owners = object->second.owners;
  if (const auto found = std::ranges::find(owners, owner); found != owners.end())
    owners.erase(found);
  if (owners.empty()) erase(object);
}

void HeldLocks::remove_all(const Gfid& gfid) {
  if (!objects_.contains(gfid)) return;
  const std::lock_guard turn(mutex_);
  if (const auto object = objects_.find(gfid); object != objects_.end()) erase(object);
}

/// The caller holds the mutex.
void HeldLocks::erase(Objects::iterator object) {
  slots_.remove(object->second.slot);
  objects_.erase(object);
}

}  // namespace ashlar
