// Lets a migrator create an object together with its times. See docs/internals/migration.md.
#pragma once

#include "core/keys.h"

namespace ashlar::initial_times {

/// In a SYMLINK or MKNOD: an iatt with the atime and the mtime of the new object. A brick without
/// the mdata xattr shows these times of its file system.
inline constexpr KeyName key{"glusterfs.internal-ctx.initial-times"};

}  // namespace ashlar::initial_times
