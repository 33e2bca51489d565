// Computes the layout that a rebalance gives a directory (docs/internals/distribution.md).
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <vector>

#include "xlators/cluster/distribute/layout/layout.h"
#include "xlators/cluster/distribute/layout/load.h"

namespace ashlar::distribute {

/// What the new layout of a directory has to achieve.
struct LayoutGoal {
  struct Subvolume {
    std::uint32_t weight = 0;  ///< Its size. If any is 0, all subvolumes count as equal.
    bool is_usable = true;     ///< Whether it is to have a range.
    double used_bytes = 0;
    /// How much it can take over from subvolumes that leave.
    double room_bytes = std::numeric_limits<double>::infinity();
  };
  std::vector<Subvolume> subvolumes;  ///< By child.
  /// Every range is to be proportional to its weight, however many files that moves.
  bool wants_equal_ranges = false;
  /// The directory counts as very large, whatever files it has now.
  bool is_large = false;
  std::uint32_t seed = 0;  ///< Decides between choices that are equally good.
  Load volume;             ///< An estimate of all files of the volume; 0 if unknown.
};

/// What one subvolume has of the directories that a process has planned so far.
struct Placed {
  Load held;
  double gained_bytes = 0;  ///< Compared with the old layouts.
};

struct PlannedLayout {
  Layout layout;
  /// It has equal ranges, because the neighbors of a subvolume that leaves lack room for its files.
  bool lacked_room = false;
};

/// Returns a layout in which exactly the usable subvolumes have ranges, and for which few files
/// have to move. Returns nothing if `old` can stay or no subvolume is usable.
///
/// Whether `old` can stay depends on neither `files` nor `placed`, and a result of this function
/// can always stay. Processes that plan the same directory in turn therefore all accept the layout
/// of the first.
/// old     has neither holes nor overlaps
/// files   those of this directory
/// placed  by child: the result of `add_placed` for the directories that were planned before
std::optional<PlannedLayout> plan_ranges(const Layout& old, const LayoutGoal& goal,
                                         const Histogram& files, const std::vector<Placed>& placed);

/// Adds a directory whose layout has changed from `old` to `fresh`.
void add_placed(std::vector<Placed>& placed, const Layout& old, const Layout& fresh,
                const Histogram& files);

}  // namespace ashlar::distribute
