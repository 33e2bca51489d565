// A virtual xattr with which a brick reports when its own copy of a file last changed.
#pragma once

#include "core/keys.h"

namespace ashlar {

/// The ctime of the file on the brick's disk, as decimal seconds since 1970. Unlike the times in
/// `trusted.glusterfs.mdata`, it depends on no client's clock. Heal and migration renew it too.
inline constexpr KeyName disk_ctime_xattr{"glusterfs.ashlar.disk-ctime"};

}  // namespace ashlar
