// Keeps concurrent commands on different nodes from each giving up the copy that the other needs.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "glusterd/state/state.h"

namespace ashlar::glusterd {

/// Returns the bricks that stay in the sets of the `leaving` bricks, for a command that has checked
/// their copies.
inline std::vector<std::string> partners_of(const Volume& volume,
                                            const std::vector<std::string>& leaving) {
  const auto leaves = [&](const Brick& brick) {
    return std::ranges::count(leaving, brick_name(brick)) > 0;
  };
  std::vector<std::string> partners;
  for (const auto& set : brick_sets(volume))
    for (const Brick& brick : set)
      if (!leaves(brick) && std::ranges::any_of(set, leaves)) partners.push_back(brick_name(brick));
  return partners;
}

}  // namespace ashlar::glusterd
