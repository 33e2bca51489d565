// The list of POSIX locks that were granted through an fd.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

#include "core/fops.h"
#include "protocol/cluster/lock_delegation.h"

namespace ashlar::client {

/// The POSIX locks that were granted through one fd. A client repeats them on a brick that
/// lacks them.
class HeldLocks {
 public:
  struct Held {
    LkOwner owner;
    std::int32_t pid = 0;
    Flock range;  ///< Start and length as granted; `len` 0: to the end.
    bool is_mandatory = false;
    std::optional<std::int64_t> receipt;  ///< See lock_keys::receipt.
  };

  /// Records a granted lock or unlock. As in POSIX, it replaces the owner's overlapping ranges.
  void record(const LkOwner& owner, std::int32_t pid, const Flock& range, bool is_mandatory = false,
              std::optional<std::int64_t> receipt = {});
  /// Gives a new receipt to what is left of a lock that has been reclaimed.
  void renew(const Held& reclaimed, std::optional<std::int64_t> receipt);
  /// Whether `matches(held)` is true of a lock that overlaps the range.
  template <class Predicate>
  bool has_overlapping(const Flock& range, Predicate matches) const {
    return std::ranges::any_of(
        held_, [&](const Held& held) { return overlap(held.range, range) && matches(held); });
  }
  static bool overlap(const Flock& one, const Flock& other) {
    const Range a = range_of(one), b = range_of(other);
    return a.first <= b.last && b.first <= a.last;
  }
  void add_to(lock_delegation::Digest& digest) const {
    for (const Held& held : held_) {
      const Range range = range_of(held.range);
      digest.add(held.owner, held.range.type == Flock::write, range.first, range.last);
    }
  }
  bool empty() const { return held_.empty(); }
  const std::vector<Held>& all() const { return held_; }

 private:
  static constexpr std::int64_t end_of_file = std::numeric_limits<std::int64_t>::max();

  /// A byte range; both ends are inclusive.
  struct Range {
    std::int64_t first;
    std::int64_t last;
  };

  /// A negative length counts backwards from the start.
  static Range range_of(const Flock& lock) {
    if (lock.len == 0) return {lock.start, end_of_file};
    if (lock.len < 0) return {lock.start + lock.len, lock.start - 1};
    if (lock.len > end_of_file - lock.start) return {lock.start, end_of_file};
    return {lock.start, lock.start + lock.len - 1};
  }

  static Held with_range(Held held, Range range) {
    held.range.start = range.first;
    held.range.len = range.last == end_of_file ? 0 : range.last - range.first + 1;
    return held;
  }

  std::vector<Held> held_;
};

inline void HeldLocks::record(const LkOwner& owner, std::int32_t pid, const Flock& lock,
                              bool is_mandatory, std::optional<std::int64_t> receipt) {
  const Range changed = range_of(lock);
  if (changed.first < 0 || changed.last < changed.first) return;
  const auto is_replaced = [&](const Held& held) {
    const Range old = range_of(held.range);
    return old.first <= changed.last && changed.first <= old.last && held.owner == owner;
  };
  // The locks before the first replaced one are not copied. Usually those are all.
  const auto first = std::ranges::find_if(held_, is_replaced);
  std::vector<Held> kept;
  for (const Held& held : std::ranges::subrange(first, held_.end())) {
    if (!is_replaced(held)) {
      kept.push_back(held);
      continue;
    }
    const Range old = range_of(held.range);
    if (old.first < changed.first) kept.push_back(with_range(held, {old.first, changed.first - 1}));
    if (changed.last < old.last) kept.push_back(with_range(held, {changed.last + 1, old.last}));
  }
  if (lock.type != Flock::unlock)
    kept.push_back(with_range({.owner = owner,
                               .pid = pid,
                               .range = lock,
                               .is_mandatory = is_mandatory,
                               .receipt = receipt},
                              changed));
  held_.erase(first, held_.end());
  held_.append_range(kept);
}

inline void HeldLocks::renew(const Held& reclaimed, std::optional<std::int64_t> receipt) {
  const Range whole = range_of(reclaimed.range);
  for (Held& held : held_)
    if (const Range part = range_of(held.range);
        held.owner == reclaimed.owner && whole.first <= part.first && part.last <= whole.last)
      held.receipt = receipt;
}

}  // namespace ashlar::client
