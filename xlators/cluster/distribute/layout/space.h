// The free space of a subvolume, and the limits below which it counts as full.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "core/fiber.h"
#include "core/fops.h"
#include "xlators/cluster/distribute/layout/planner.h"

namespace ashlar::distribute {

/// The free space of a subvolume at the last statfs.
struct Space {
  bool is_known = false;
  std::uint64_t available_bytes = 0, used_bytes = 0;
  double available_percent = 100, available_inode_percent = 100;
  std::uint32_t weight = 0;

  static Space of(const Statvfs& statfs);
};

/// The options min-free-disk and min-free-inodes.
struct SpaceLimits {
  bool disk_is_percent = true;
  double disk = 10;  ///< Percent, or bytes.
  double inode_percent = 5;

  /// errors  inval: `disk` is neither a percentage nor a size
  static Result<SpaceLimits> parse(std::string_view disk, double inode_percent);
  bool has_disk(const Space& space) const {
    return (disk_is_percent ? space.available_percent
                            : static_cast<double>(space.available_bytes)) >= disk;
  }
  bool has_inodes(const Space& space) const {
    return space.available_inode_percent >= inode_percent;
  }
  bool has_room(const Space& space) const {
    return !space.is_known || (has_disk(space) && has_inodes(space));
  }
  /// The shortest time in which the subvolume can fill up; empty if it is full or its space is
  /// unknown.
  std::optional<Nanos> time_left(const Space& space) const;
  /// How much the subvolume can take and still be 5% of its size above the limit.
  double room_bytes(const Space& space) const;
  /// Decides which subvolumes get a range when a rebalance changes the layout `old`. A full
  /// subvolume gets no new range. It also loses the one that it has, unless most are full: the
  /// others could not take all their files.
  std::vector<LayoutGoal::Subvolume> subvolumes_for(const Layout& old,
                                                    const std::vector<Space>& spaces,
                                                    const std::vector<bool>& is_leaving) const;
  /// Chooses a subvolume for a file whose hashed subvolume is full: among those with room, the one
  /// with the most free space in the unit of the limit; otherwise the one with the most free bytes
  /// that has a free inode. Empty if `may_use` allows none.
  template <class MayUse>
  std::optional<std::size_t> best(const std::vector<Space>& spaces, MayUse may_use) const {
    auto most = [&](auto is_good, auto amount) {
      std::optional<std::size_t> chosen;
      for (std::size_t child = 0; child < spaces.size(); ++child)
        if (may_use(child) && spaces[child].is_known && is_good(spaces[child]) &&
            (!chosen || amount(spaces[child]) > amount(spaces[*chosen])))
          chosen = child;
      return chosen;
    };
    if (auto roomy = most([&](const Space& space) { return has_room(space); },
                          [&](const Space& space) {
                            return disk_is_percent ? space.available_percent
                                                   : static_cast<double>(space.available_bytes);
                          }))
      return roomy;
    return most([](const Space& space) { return space.available_inode_percent > 0; },
                [](const Space& space) { return static_cast<double>(space.available_bytes); });
  }
};

}  // namespace ashlar::distribute
