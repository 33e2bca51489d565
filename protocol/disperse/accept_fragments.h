// The request behind `gluster volume heal VOLNAME split-brain accept-fragments FILE`.
#pragma once

#include "protocol/heal.h"

namespace ashlar {

/// Takes the same path as the operations that resolve a split brain, but goes to disperse sets. The
/// number lies outside the range that GlusterFS uses.
inline constexpr HealOp accept_fragments_op{100};

}  // namespace ashlar
