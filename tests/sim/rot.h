// The feature `rot`: disks silently change the bytes of files. See docs/internals/simulator.md.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/runtime/random_stream.h"

namespace ashlar::sim {

class Cluster;

/// Replaces some bytes of a file by a numbered marker, which no application writes. Until heal has
/// finished, this hits the same member of each group, and each file only once.
class Rot {
 public:
  /// Damages one file. The first call after repair() chooses `member`, or any if none is given.
  /// May suspend.
  void strike(Cluster& cluster, RandomStream& random, std::optional<std::size_t> member = {});
  /// Restores the bytes of which the group has no intact copy, because heal may wait for them.
  /// Suspends.
  void restore_lost_bytes(Cluster& cluster);
  /// Call this when heal has finished. A scrub must then remove all damage. Suspends.
  void repair(Cluster& cluster);

 private:
  struct Marker {
    std::size_t brick;
    std::string path;  ///< Below the brick.
    std::size_t offset;
  };
  /// Returns the markers in the files of the volume, and reports those on the other members.
  std::vector<Marker> find_markers(Cluster& cluster) const;
  std::string original_of(const std::string& data, std::size_t offset) const;
  bool has_intact_copy(Cluster& cluster, const Marker& marker) const;

  std::optional<std::size_t> member_;
  std::vector<std::string> originals_;  ///< By the number of the marker.
  std::set<std::string> struck_;        ///< The gfids of the damaged files.
};

}  // namespace ashlar::sim
