#pragma once

#include <cstddef>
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

  bool is_dispersed() const { return redundancy > 0; }
  bool is_arbiter(std::size_t brick) const { return has_arbiter && brick % replica == replica - 1; }
};
const std::vector<Shape>& shapes();

}  // namespace ashlar::sim
