// Bricks that are new in a group of copies, and empty.
#pragma once

#include <string>
#include <vector>

#include "glusterd/commands/operation.h"

namespace ashlar::glusterd {

/// Has the copies of each group blame those of it that are `fresh`, on disk and in the heal daemon's index: before clients
/// hear of them, or they would see that bricks lack the volume's files. Suspends.
/// volume  as it will be
/// errors  the first brick that could not note it
/// source  `spec/cluster.md` §3.14
Outcome<Void> blame_new_replicas(Services& services, const Volume& volume,
                                 const std::vector<Brick>& fresh);

/// Whom bricks are to blame.
struct Blame {
  std::vector<std::string> counters;  ///< The xattrs that count against them.
  bool is_granular = false;  ///< Heal looks at noted names only, unless it is told to look at all.
};
/// The part of this node: `bricks` are its own. Suspends.
Outcome<Void> blame_local(Services& services, const Volume& volume,
                          const std::vector<Brick>& bricks, const Blame& blame);

/// Has the heal daemons begin at once. One that does not hear it begins with its next round. Suspends.
void trigger_heal(Services& services, const std::string& volume);

}  // namespace ashlar::glusterd
