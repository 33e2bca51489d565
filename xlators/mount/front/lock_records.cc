// Splits and replaces recorded lock ranges by the rules of POSIX.
#include "xlators/mount/front/lock_records.h"

#include <algorithm>
#include <limits>
#include <string>

namespace ashlar::front {
namespace {

bool is_replaced_by(const LockRecord& old, const LockRecord& lock) {
  return old.start <= lock.end && lock.start <= old.end && old.owner == lock.owner;
}

}  // namespace

LockRecord LockRecord::of(const Flock& lock, std::uint64_t handle, bool is_mandatory) {
  constexpr std::int64_t last_byte = std::numeric_limits<std::int64_t>::max();
  std::int64_t start = lock.start, end = last_byte;
  if (lock.len < 0) {  // the range ends before `start`
    start = lock.start + lock.len;
    end = lock.start - 1;
  } else if (lock.len > 0 && lock.len <= last_byte - lock.start) {
    end = lock.start + lock.len - 1;
  }
  return {.owner = lock.lk_owner,
          .handle = handle,
          .type = lock.type,
          .start = start,
          .end = end,
          .pid = lock.pid,
          .is_mandatory = is_mandatory};
}

Result<Void> LockRecords::check_room_for(const LockRecord& lock, std::size_t limit) const {
  constexpr std::size_t added_max = 2;
  if (records_.size() + added_max <= limit) return Void{};
  LockRecords after = *this;
  after.set(lock);
  if (after.records_.size() <= std::max(limit, records_.size())) return Void{};
  return fail(Errno::nolck, "client",
              "a client may hold at most " + std::to_string(limit) + " locks on one file");
}

void LockRecords::set(const LockRecord& lock) {
  // The records before the first replaced one are not copied. Usually those are all.
  const auto first = std::ranges::find_if(
      records_, [&](const LockRecord& old) { return is_replaced_by(old, lock); });
  std::vector<LockRecord> kept;
  for (const LockRecord& old : std::ranges::subrange(first, records_.end())) {
    if (!is_replaced_by(old, lock)) {
      kept.push_back(old);
      continue;
    }
    if (old.start < lock.start) {
      LockRecord& before = kept.emplace_back(old);
      before.end = lock.start - 1;
    }
    if (old.end > lock.end) {
      LockRecord& after = kept.emplace_back(old);
      after.start = lock.end + 1;
    }
  }
  if (lock.type != Flock::unlock) kept.push_back(lock);
  records_.erase(first, records_.end());
  records_.append_range(kept);
}

void LockRecords::drop_owner(const LkOwner& owner) {
  std::erase_if(records_, [&](const LockRecord& lock) { return lock.owner == owner; });
}

void LockRecords::drop_handle(std::uint64_t handle) {
  std::erase_if(records_, [&](const LockRecord& lock) { return lock.handle == handle; });
}

std::vector<LockRecord> LockRecords::of_handle(std::uint64_t handle) const {
  std::vector<LockRecord> found;
  for (const LockRecord& lock : records_)
    if (lock.handle == handle) found.push_back(lock);
  return found;
}

bool LockRecords::has_owner(const LkOwner& owner) const {
  return std::ranges::any_of(records_, [&](const LockRecord& lock) { return lock.owner == owner; });
}

}  // namespace ashlar::front
