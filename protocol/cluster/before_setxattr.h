// Lets a replica set lock a file's attributes while it answers the lookup that precedes a change.
#pragma once

#include "core/keys.h"

namespace ashlar::cluster {

/// In a LOOKUP: the gfid of the file that the caller expects, and whose xattrs it is about to
/// change. It is only a hint, which any translator may ignore.
inline constexpr KeyName before_setxattr_key{"ashlar.before-setxattr"};

}  // namespace ashlar::cluster
