// Creates an object with a given gfid, for tools that copy one volume to another.
#pragma once

#include <string_view>

#include "xlators/mount/fuse/request.h"

namespace ashlar::fuse {

/// On a mount with aux-gfid-mount, setting this xattr on a directory creates an entry in it.
inline constexpr std::string_view new_file_xattr = "glusterfs.gfid.newfile";

/// Creates the object that `value` describes (docs/guide/mounting.md). Suspends.
/// errors  perm: the caller is not root · inval: a malformed value · exist: the name or the gfid is
///         in use · those of mknod, mkdir and symlink
Result<Void> create_with_gfid(Request& request, fuse_ino_t parent, std::string_view value);

}  // namespace ashlar::fuse
