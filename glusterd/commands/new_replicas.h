// Prepares self-heal for new, empty bricks in an existing replica set.
#pragma once

#include <string>
#include <vector>

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

/// Makes the replicas in each replica set blame its `fresh` bricks, in the pending xattrs and the
/// heal index. This must happen before clients learn of the new bricks, or clients would see bricks
/// that lack the volume's files. Suspends.
/// volume  the volume after the change
/// errors  the first brick that could not record the blame
Outcome<Void> blame_new_replicas(Services& services, const Volume& volume,
                                 const std::vector<Brick>& fresh);

/// Which replicas to blame.
struct Blame {
  std::vector<std::string> counters;  ///< The names of their pending xattrs.
  bool is_granular = false;  ///< Granular entry heal is on, so a full heal must be requested.
};
/// Records the blame on `bricks`, which are on this node. Suspends.
Outcome<Void> blame_local(Bricks& processes, const Volume& volume, const std::vector<Brick>& bricks,
                          const Blame& blame);
/// The same for bricks on any connected node. Suspends.
Outcome<Void> blame_on(Bricks& processes, const Volume& volume, const std::vector<Brick>& bricks,
                       const Blame& blame);

/// A restored snapshot or a clone has a new volume id, for which a thin arbiter has no record. If
/// `brick` was stale in the snapshot, it therefore blames itself as a new brick does, so that no
/// client uses it alone. Does nothing on a volume without a thin arbiter. Suspends.
/// volume  the volume that has the content of the snapshot
Outcome<Void> blame_if_stale(Bricks& processes, const Snapshot& snapshot, const Volume& volume,
                             const Brick& brick);

/// Starts an index heal on this node's self-heal daemon. If that fails, the next periodic crawl
/// heals the bricks. Suspends.
void trigger_heal(Services& services, const std::string& volume);

}  // namespace ashlar::glusterd
