// Extensions of the fops on an existing inode, and the xattrs of locks and shard. GlusterFS's
// bricks ignore these keys (docs/internals/protocol-extensions.md).
#pragma once

#include <sys/stat.h>

#include <cstdint>

#include "core/dict.h"
#include "core/keys.h"

namespace ashlar::setattr_keys {

/// In a SETATTR: the permission bits that the object must have. If it has others, the brick changes
/// nothing and replies with success and equal attributes before and after.
inline constexpr KeyName only_from_mode{"ashlar.setattr-only-from-mode"};
/// In a SETATTR: skip the change in the same way for a regular file with the mode of a linkto file.
inline constexpr KeyName no_linkto{"ashlar.setattr-no-linkto"};
/// In a SETATTR: skip the change in the same way if the object has the sticky bit, as a migrating
/// file and a linkto file do. Needs compound_keys::has_steps.
inline constexpr KeyName no_sticky{"ashlar.setattr-no-sticky"};

inline bool has_conditions(const Dict& request) {
  return request.contains(only_from_mode) || request.contains(no_linkto) ||
         request.contains(no_sticky);
}
/// Whether an object that has this type and mode is to be changed.
inline bool applies_to(const Dict& request, std::uint32_t mode) {
  if (mode == (S_IFREG | S_ISVTX) && request.contains(no_linkto)) return false;
  if ((mode & S_ISVTX) != 0 && request.contains(no_sticky)) return false;
  const auto due = request.get_int(only_from_mode);
  return !due || *due == std::int64_t{mode & 07777};
}
inline void drop_conditions(Dict& request) {
  request.erase(only_from_mode);
  request.erase(no_linkto);
  request.erase(no_sticky);
}

}  // namespace ashlar::setattr_keys

namespace ashlar::open_keys {

/// In an OPEN, within the client: quick-read keeps the file's content for this fd, so the file need
/// not be opened on the bricks in order to be read.
inline constexpr KeyName content_is_here{"ashlar.content-is-here"};

}  // namespace ashlar::open_keys

namespace ashlar::counter_keys {

/// In an XATTROP, with the value 1: the increment depends on a value that the caller has read.
/// After an interrupted change the replicas may differ. Replicate and disperse then heal them, add
/// nothing and fail with EAGAIN, so that the caller reads the value again. Distribute does not
/// repeat the XATTROP if the file was migrated with the sum already applied.
inline constexpr KeyName was_read{"ashlar.counter-was-read"};

}  // namespace ashlar::counter_keys

namespace ashlar::lock_keys {

/// An xattr of the brick's root, set when the brick grants a POSIX lock. It tells the next brick
/// process to give clients time to reclaim their locks.
inline constexpr KeyName posix_locks_xattr{"trusted.ashlar.posix-locks"};

}  // namespace ashlar::lock_keys

namespace ashlar::shard_keys {

/// An xattr of a sharded file: the last block for which a shard may exist, in case a client died
/// before it could record the file's new size. 8 bytes, encoded like the block size.
inline constexpr KeyName reach_key{"trusted.glusterfs.shard.reach"};

}  // namespace ashlar::shard_keys
