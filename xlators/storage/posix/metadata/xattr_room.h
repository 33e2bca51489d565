// Keeps room for the brick's own xattrs, and keeps the names of all xattrs listable.
#pragma once

#include "xlators/storage/posix/backend/backend.h"

/// On ext4 all xattrs of an object must fit into one block, which three classes of xattrs share.
/// Required xattrs (gfid, times, and those of the cluster translators) always find room: the xattrs
/// of users must leave a reserve free, and optional ones (gfid2path, pgfid) are removed when any
/// other xattr needs their room.
///
/// On every file system, listxattr(2) fails if the names exceed 64 KiB. The xattrs of users and the
/// optional ones leave a reserve there too. Any thread.
namespace ashlar::posix {

/// The bytes that the xattrs of one object may take on the file system of `fd`; 0 for no limit.
std::size_t xattr_limit_of(int fd);

/// Whether the name can be added to the list of names without using the reserve.
/// errors  nospc: it cannot · cost  1 syscall; none for a required xattr
Errno check_xattr_name_room(const Node& node, std::string_view name);

/// Whether the xattr can be set without using either reserve.
/// errors  nospc: it cannot · cost  as check_xattr_name_room; on ext4, 1 more for each xattr
Errno check_xattr_room(const Brick& brick, const Node& node, std::string_view name,
                       std::size_t value_bytes);

/// Whether ext4's limit for one object explains an ENOSPC for this new xattr, because the required
/// xattrs have outgrown their reserve. cost  on ext4, 1 syscall and 1 for each xattr
bool exceeds_xattr_block(const Brick& brick, const Node& node, std::string_view name,
                         std::size_t value_bytes);

/// After setting the xattr `name` has failed with ENOSPC: removes one optional xattr if that can
/// help. Returns true if the caller should retry.
bool make_xattr_room(const Node& node, std::string_view name);

}  // namespace ashlar::posix
