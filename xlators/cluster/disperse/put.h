// The requests of an atomic PUT, which gives each brick its fragment of a new file.
#pragma once

#include "xlators/cluster/disperse/group.h"

namespace ashlar::disperse {

/// Sends each of `targets` its fragment, with the version, size and sync point that a create and
/// one write would leave. `op` has the xattrs of a new, empty file. Unless all bricks are targets
/// and support it, nothing is sent, and each answer is EOPNOTSUPP.
/// cost  1 round trip. Suspends.
Answers<Put> put_fragments(Group& group, ChildSet targets, Call& call, const Put& op);

}  // namespace ashlar::disperse
