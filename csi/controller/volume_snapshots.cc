// The records, and not this process's memory, decide whether a snapshot may be deleted.
#include "csi/controller/volume_snapshots.h"

#include <fmt/format.h>

#include "core/log.h"

namespace ashlar::csi {
namespace {

/// Deletes the volume's snapshot, or returns the entries that still need it.
Outcome<std::vector<std::string>> delete_unless_needed(const Store& store) {
  TRY(const Management management, store.log_in());
  TRY(const auto snapshot, management.find_snapshot());
  std::vector<std::string> unfinished;
  if (!snapshot) return unfinished;
  TRY(const std::vector<std::string> entries, store.entries(Kind::snapshot));
  for (const std::string& entry : entries) {
    const Outcome<std::optional<Record>> record = store.read(Kind::snapshot, entry);
    if (!record && record.error().is_temporary()) return std::unexpected(record.error());
    // No copy can continue from a damaged record.
    if (record && *record && (*record)->state == Record::State::filling &&
        (*record)->volume_snapshot == snapshot->uuid)
      unfinished.push_back(entry);
  }
  if (unfinished.empty()) TRY_VOID(management.delete_snapshot());
  return unfinished;
}

Outcome<Void> activate_and_open(const Store& store, const Management& management,
                                VolumeSnapshots::Instant& instant) {
  TRY_VOID(management.activate_snapshot());
  // Other servers may not know yet that the snapshot is active.
  auto opened =
      Volume::open({management.server()},
                   fmt::format("/snaps/{}/{}", management.snapshot_name(), store.place().volume));
  if (!opened) return refuse(Code::unavailable, opened.error().message);
  instant.volume = *std::move(opened);
  return Void{};
}

Outcome<VolumeSnapshots::InstantPtr> capture(const Store& store,
                                             VolumeSnapshots::InstantPtr instant) {
  TRY(const std::vector<std::string> unfinished, delete_unless_needed(store));
  if (!unfinished.empty())
    return refuse(Code::unavailable,
                  fmt::format("the copy for snapshot {} was interrupted, and must be finished or "
                              "deleted first",
                              store.id_of(Kind::snapshot, unfinished.front())));
  TRY(const Management management, store.log_in());
  TRY(instant->snapshot, management.take_snapshot());
  TRY_VOID(activate_and_open(store, management, *instant));
  return instant;
}

}  // namespace

VolumeSnapshots::InstantPtr VolumeSnapshots::new_instant(const Store& store) {
  return {new Instant, [this, store](Instant* instant) {
            delete instant;
            if (const auto deleted = delete_unless_needed(store); !deleted)
              Log("csi").warning("the temporary snapshot of volume {} is deleted later: {}",
                                 store.place().volume, deleted.error().message);
            release();
          }};
}

void VolumeSnapshots::release() {
  const std::lock_guard lock(mutex_);
  is_busy_ = false;
  changed_.notify_all();
}

Outcome<VolumeSnapshots::InstantPtr> VolumeSnapshots::take(const Store& store) {
  std::shared_ptr<SharedOutcome> outcome;  // may own the instant, so it outlives the lock
  std::unique_lock lock(mutex_);
  if (!next_) next_ = std::make_shared<SharedOutcome>();
  outcome = next_;
  changed_.wait(lock, [&] { return outcome->has_value() || (!is_busy_ && next_ == outcome); });
  if (!outcome->has_value()) {
    is_busy_ = true;
    next_.reset();
    lock.unlock();
    Outcome<InstantPtr> captured = capture(store, new_instant(store));
    lock.lock();
    *outcome = std::move(captured);
    changed_.notify_all();
  }
  return **outcome;
}

Outcome<VolumeSnapshots::InstantPtr> VolumeSnapshots::reopen(const Store& store,
                                                             const std::string& uuid) {
  {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return !is_busy_; });
    is_busy_ = true;
  }
  InstantPtr instant = new_instant(store);
  TRY(const Management management, store.log_in());
  TRY(const auto found, management.find_snapshot());
  if (!found || found->uuid != uuid)
    return refuse(Code::not_found, fmt::format("snapshot {} was deleted before it had been copied",
                                               management.snapshot_name()));
  instant->snapshot = *found;
  TRY_VOID(activate_and_open(store, management, *instant));
  return instant;
}

Outcome<std::vector<std::string>> VolumeSnapshots::clean_up(const Store& store) {
  if (const std::lock_guard lock(mutex_); std::exchange(is_busy_, true))
    return std::vector<std::string>();
  Outcome<std::vector<std::string>> unfinished = delete_unless_needed(store);
  release();
  return unfinished;
}

}  // namespace ashlar::csi
