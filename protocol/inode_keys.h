// What our own clients ask of a SETATTR beyond GlusterFS's protocol; bricks that do not know it pass it by.
#pragma once

#include <sys/stat.h>

#include <cstdint>

#include "core/dict.h"
#include "core/keys.h"

namespace ashlar::setattr_keys {

/// In the request: the permission bits that the object must have. With others all stays as it is, and the answer, which is no
/// error, shows the same attributes before and after.
inline constexpr KeyName only_from_mode{"ashlar.setattr-only-from-mode"};
/// In the request: a regular file with the mode of a linkto file stays as it is, in the same way.
inline constexpr KeyName no_linkto{"ashlar.setattr-no-linkto"};

inline bool has_conditions(const Dict& request) {
  return request.contains(only_from_mode) || request.contains(no_linkto);
}
/// Whether an object that has this type and mode is to be changed.
inline bool applies_to(const Dict& request, std::uint32_t mode) {
  if (mode == (S_IFREG | S_ISVTX) && request.contains(no_linkto)) return false;
  const auto due = request.get_int(only_from_mode);
  return !due || *due == std::int64_t{mode & 07777};
}
inline void drop_conditions(Dict& request) {
  request.erase(only_from_mode);
  request.erase(no_linkto);
}

}  // namespace ashlar::setattr_keys

namespace ashlar::open_keys {

/// The content of the file is at hand, and stays so for this fd: it need not be open at the bricks to be read.
inline constexpr KeyName content_is_here{"ashlar.content-is-here"};

}  // namespace ashlar::open_keys

namespace ashlar::counter_keys {

/// In an xattrop, with the value 1: the caller has read what this is added to. Where a change was cut short, copies may
/// differ: replicate and disperse make them equal, add nothing and answer EAGAIN, so that the caller reads it again. Distribute does
/// not repeat it where a file has moved with the sum.
inline constexpr KeyName was_read{"ashlar.counter-was-read"};

}  // namespace ashlar::counter_keys

namespace ashlar::lock_keys {

/// An xattr of the brick's root. It exists while clients may hold POSIX locks on the brick.
inline constexpr KeyName posix_locks_xattr{"trusted.ashlar.posix-locks"};

}  // namespace ashlar::lock_keys

namespace ashlar::shard_keys {

/// An xattr of a sharded file: the last block for which a shard may exist, in case a client died
/// before it could record the file's new size. 8 bytes, encoded like the block size.
inline constexpr KeyName reach_key{"trusted.glusterfs.shard.reach"};

}  // namespace ashlar::shard_keys
