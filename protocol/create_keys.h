#pragma once

#include "core/keys.h"

/// Xdata of MKNOD, SYMLINK and LINK between Ashlar's clients and bricks.
namespace ashlar::create_keys {

/// The name is made only if the parent has this xattr: its name, a zero, its value. As glusterfs.preop.parent.key in CREATE,
/// which GlusterFS's bricks take for an xattr of the new object here, and then set none after it. Names that begin like
/// this one they leave alone.
inline constexpr KeyName parent_xattr{"glusterfs.internal-ctx.parent-xattr"};

}  // namespace ashlar::create_keys
