// The range that a change locks, and the ordering of one client's conflicting changes.
#pragma once

#include <algorithm>
#include <limits>
#include <list>
#include <string>
#include <vector>

#include "core/fops.h"
#include "core/sync.h"
#include "xlators/cluster/common/change_type.h"

namespace ashlar::cluster {

/// The part of one inode that a change needs exclusively: a byte range, the attributes, or names in
/// a directory.
struct Extent {
  static constexpr std::uint64_t infinity = std::numeric_limits<std::int64_t>::max();

  ChangeType type = ChangeType::data;
  std::uint64_t start = 0, end = infinity;  ///< data: bytes [start, end)
  std::vector<std::string> names;           ///< entry: sorted; empty for the whole directory
  bool is_shared = false;  ///< For reading: does not conflict with other shared extents.

  static Extent bytes(std::uint64_t start, std::uint64_t size) {
    start = std::min(start, infinity - 1);
    const std::uint64_t end = size == 0 || size > infinity - start ? infinity : start + size;
    return {.start = start, .end = end, .names = {}};
  }
  static Extent whole(ChangeType type) { return {.type = type, .names = {}}; }
  static Extent of_names(std::vector<std::string> names) {
    std::ranges::sort(names);
    return {.type = ChangeType::entry, .names = std::move(names)};
  }

  /// Both extents must have the same inode and type.
  bool conflicts_with(const Extent& other) const {
    if (is_shared && other.is_shared) return false;
    if (type == ChangeType::data) return start < other.end && other.start < end;
    if (type == ChangeType::metadata || names.empty() || other.names.empty()) return true;
    return std::ranges::any_of(
        names, [&](const auto& name) { return std::ranges::count(other.names, name) > 0; });
  }
};

/// Orders the changes that this client makes to one inode: those that conflict go one after the
/// other, first come first served, so that all children carry them out in the same order.
class LocalOrder {
 public:
  using Place = std::list<Extent>::iterator;

  /// Suspends until no earlier change conflicts. Not interruptible.
  Place enter(Extent extent) {
    const Place place = entered_.insert(entered_.end(), std::move(extent));
    Shield shield;
    changed_.wait_until([&] { return !has_earlier_conflict(place); });
    return place;
  }
  void leave(Place place) {
    entered_.erase(place);
    changed_.notify_all();
  }
  bool empty() const { return entered_.empty(); }
  /// Whether a change that has entered conflicts with `extent`.
  bool has_conflict(const Extent& extent) const {
    return std::ranges::any_of(entered_,
                               [&](const Extent& other) { return other.conflicts_with(extent); });
  }

 private:
  bool has_earlier_conflict(Place place) const {
    for (auto earlier = entered_.begin(); earlier != std::list<Extent>::const_iterator(place);
         ++earlier)
      if (earlier->conflicts_with(*place)) return true;
    return false;
  }
  std::list<Extent> entered_;
  Condition changed_;
};

}  // namespace ashlar::cluster
