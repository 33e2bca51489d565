// Splits and replaces recorded lock ranges by the rules of POSIX.
#include "xlators/mount/front/lock_records.h"

#include <algorithm>
#include <limits>

namespace ashlar::front {

LockRecord LockRecord::of(const Flock& lock, std::uint64_t handle) {
  constexpr std::int64_t last_byte = std::numeric_limits<std::int64_t>::max();
  return {.owner = lock.lk_owner,
          .handle = handle,
          .type = lock.type,
          .start = lock.start,
          .end = lock.len == 0 ? last_byte : lock.start + lock.len - 1,
          .pid = lock.pid};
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

bool LockRecords::has_owner(const LkOwner& owner) const {
  return std::ranges::any_of(records_, [&](const LockRecord& lock) { return lock.owner == owner; });
}

}  // namespace ashlar::front
