// Splits and replaces recorded lock ranges by the rules of POSIX.
#include "xlators/mount/front/lock_records.h"

#include <algorithm>
#include <limits>

namespace ashlar::front {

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

void LockRecords::set(const LockRecord& lock) {
  std::vector<LockRecord> kept;
  kept.reserve(records_.size() + 2);
  for (const LockRecord& old : records_) {
    if (old.owner != lock.owner || old.end < lock.start || lock.end < old.start) {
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
  records_ = std::move(kept);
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
