// RemovalLog: the names that the filesystem itself has lately removed from this brick, such as the
// sources of migrations. The files may live on elsewhere, so listings in progress ask for them.
#pragma once

#include <algorithm>
#include <deque>
#include <ranges>
#include <string>

#include "core/call.h"
#include "core/fops.h"
#include "protocol/cluster/listings.h"

namespace ashlar::posix {

/// On the lane. It is kept only in memory, and each report says how far back it is complete.
class RemovalLog {
 public:
  static constexpr std::size_t names_max = 1 << 16;
  static constexpr std::size_t report_bytes_max = 1 << 20;

  explicit RemovalLog(Nanos now) : complete_since_(now) {}

  /// Call it before the name is removed.
  void add_if_internal(const Call& call, const Unlink& op, Nanos now) {
    if (call.is_internal() || op.xdata.contains(keys::internal_fop))
      add(op.loc.pargfid(), op.loc.name, now);
  }
  /// Also for a file that has become a linkto file, and may keep its name as such.
  void add(const Gfid& directory, const std::string& name, Nanos now) {
    if (removals_.size() == names_max) {
      complete_since_ = removals_.front().at + Nanos(1);
      removals_.pop_front();
    }
    removals_.push_back({.at = now, .directory = directory, .name = name});
  }

  /// Call it after the directory was read. cost  linear in the removals within `period`
  removed_names::Report report(const Gfid& directory, Nanos period, Nanos now) const {
    constexpr std::size_t age_bytes_max = 22;
    removed_names::Report found{.period = std::min(period, now - complete_since_)};
    std::size_t bytes = 0;
    for (const Removal& removal : std::views::reverse(removals_)) {
      const Nanos age = now - removal.at;
      if (age > found.period) break;
      if (removal.directory != directory) continue;
      bytes += age_bytes_max + removal.name.size();
      if (bytes > report_bytes_max) {
        found.period = age - Nanos(1);
        break;
      }
      found.removals.push_back({.age = age, .name = removal.name});
    }
    return found;
  }

 private:
  struct Removal {
    Nanos at;
    Gfid directory;
    std::string name;
  };

  std::deque<Removal> removals_;
  Nanos complete_since_;
};

}  // namespace ashlar::posix
