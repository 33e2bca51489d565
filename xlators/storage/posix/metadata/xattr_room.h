// Keeps room for the brick's own xattrs on file systems that limit their total size.
#pragma once

#include "xlators/storage/posix/backend/backend.h"

/// On ext4 all xattrs of an object must fit into one block, which three classes of xattrs share.
/// Required xattrs (gfid, times, and those of the cluster translators) always find room: the xattrs
/// of users must leave a reserve free, and optional ones (gfid2path, pgfid) are removed when any
/// other xattr needs their room. Any thread.
namespace ashlar::posix {

/// The bytes that the xattrs of one object may take on the file system of `fd`; 0 for no limit.
std::size_t xattr_limit_of(int fd);

/// Whether the xattr can be set without using the reserve.
/// errors  nospc: it cannot · cost  none without a limit, else 1 syscall and 1 for each xattr
Errno check_xattr_room(const Brick& brick, const Node& node, std::string_view name,
                       std::size_t value_bytes);

/// After setting the xattr `name` has failed with ENOSPC: removes one optional xattr if that can
/// help. Returns true if the caller should retry.
bool make_xattr_room(const Node& node, std::string_view name);

}  // namespace ashlar::posix
