#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ashlar::sim {

/// A kind of volume.
struct Shape {
  std::string name;
  std::size_t groups = 1;   ///< When it is made.
  std::size_t replica = 1;  ///< Bricks of a group.
  bool has_arbiter = false;
  std::size_t redundancy = 0;  ///< So many of them may be lost where they have fragments.
  bool grows = false;          ///< Groups join and leave, and files move meanwhile.
  bool is_sharded = false;
  bool has_bad_disks = false;  ///< And clocks.
  bool has_links = false;      ///< Files of replicas get further names.
  bool has_shares = false;     ///< Several processes move files at once.
  /// optimistic-change-log is on, as by default, also where clients are killed.
  bool is_optimistic = false;
  /// Each brick of a group has a piece of a file. A failure can leave a change of several pieces on some only, which the model does
  /// not know of: applications make those in calm times.
  bool is_striped = false;
  /// Whose applications they are. Unless that is root, bricks check permissions, and the root directory is as /tmp.
  std::uint32_t user = 0;

  bool has_redundancy() const { return replica > 1 && !is_striped; }
  bool is_dispersed() const { return redundancy > 0; }
  bool is_arbiter(std::size_t brick) const { return has_arbiter && brick % replica == replica - 1; }
};
const std::vector<Shape>& shapes();

}  // namespace ashlar::sim
