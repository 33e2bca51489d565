// Finds the removals that conflict with a change on the other one of two replicas.
#pragma once

#include <cstddef>

#include "xlators/cluster/common/heal/anonymous_inodes.h"
#include "xlators/cluster/replicate/group.h"

namespace ashlar::replicate {

/// Two bricks that have lost contact can both lead, so one may have removed or replaced an object
/// that the other has changed. The blame on the parent directory shows only the removal.
///
/// Returns whether the removal of the object on `child` would discard a change that the other
/// child lacks: a change of the object itself, or of anything below it. It is always false in a set
/// without a lead, where a quorum has seen both the change and the removal.
/// changelog  that of the object on `child`
/// cost       0 for a file without blame, and 1 round trip for a directory. If `child` has led,
///            also 1 round trip for each object below. Suspends.
/// errors     a child's
Result<bool> is_removal_contested(Group& group, AnonymousInodes& anonymous, Call& call,
                                  std::size_t child, const Iatt& object, const Witness& changelog);

/// The other subvolumes have carried out their parts of a contested removal, so the hashed one may
/// lack the linkto file or the directory. This makes distribute look for the names of `directory`
/// on all subvolumes, until the next rebalance. It must succeed before the name is restored.
/// cost    up to 2 round trips for each child. Suspends.
/// errors  a child's
Result<Void> remove_commit_hash(Group& group, Call& call, const InodePtr& directory);

}  // namespace ashlar::replicate
