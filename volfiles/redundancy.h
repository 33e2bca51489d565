// How many failures the sets of a volume survive, which limits where files may be placed.
#pragma once

#include <algorithm>
#include <cstdint>

#include "volfiles/volume.h"

namespace ashlar {

/// The number of bricks that a set can lose without losing data. An arbiter has no data.
inline std::uint32_t failures_survived(const Geometry& geometry) {
  if (!geometry.is_redundant()) return 0;
  if (geometry.type == VolumeType::disperse) return geometry.redundancy;
  return geometry.replica - 1 - geometry.arbiter;
}

/// The highest number among the sets of the volume.
inline std::uint32_t most_failures_survived(const Volume& volume) {
  std::uint32_t most = 0;
  for (const Geometry& geometry : geometries_of(volume))
    most = std::max(most, failures_survived(geometry));
  return most;
}

}  // namespace ashlar
