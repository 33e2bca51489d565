// Subvolume: a child of distribute with its bricks, and how much room these have.
#pragma once

#include <cstdint>
#include <vector>

#include "core/xlator.h"

namespace ashlar::recycle {

enum class Resource : std::uint8_t { bytes, inodes };

/// What one brick's file system has of a resource.
struct Room {
  std::uint64_t free = 0, total = 0;

  /// How much the brick lacks of `percent` of its total; negative if it has more.
  std::int64_t lack_of(double percent) const {
    return static_cast<std::int64_t>(static_cast<double>(total) * percent / 100 -
                                     static_cast<double>(free));
  }
};

struct Subvolume {
  struct Brick {
    Xlator* client = nullptr;
    bool is_arbiter = false;
  };

  Xlator* top = nullptr;
  std::vector<Brick> bricks;
  /// The number of fragments or stripes among which the data of a file is divided.
  std::uint64_t pieces = 1;

  /// Leaves out the bricks that do not answer or have no such limit, and the bytes of an arbiter,
  /// which stores no data. Suspends.
  std::vector<Room> measure(const Call& call, Resource resource) const;
};

/// The subvolumes below a translator that stands above distribute. A graph without distribute has
/// one.
std::vector<Subvolume> subvolumes_below(const Xlator& owner);

}  // namespace ashlar::recycle
