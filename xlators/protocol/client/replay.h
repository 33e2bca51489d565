#pragma once

#include <fcntl.h>

#include "core/fops.h"

/// Which requests may be sent a second time when the connection was lost before their reply
/// (docs/internals/reconnect.md). The brick may or may not have carried the first one out.
namespace ashlar::client {

/// Sent again even to bricks that do not fence: nothing changes on the brick but what the new
/// connection needs.
template <class F>
concept HarmlessToRepeat =
    InodeRead<F> ||
    AnyOf<F, Lookup, Statfs, Open, Opendir, Readdir, Readdirp, Getactivelk, Fsync, Fsyncdir>;

/// Sent again when the brick promises that the first one is over: doing it twice is doing it once.
template <class F>
concept SameWhenRepeated =
    AnyOf<F, Write, Truncate, Ftruncate, Setattr, Fsetattr, Setxattr, Fsetxattr, Removexattr,
          Fremovexattr, Fallocate, Discard, Zerofill, CopyFileRange, Flush, Lk>;

/// Sent again only when a look at the names shows that the first one has not been carried out.
template <class F>
concept VerifiedBeforeResend = EntryWrite<F>;

/// Exceptions within the kinds above.
template <class F>
bool is_repeatable(const F& op) {
  if constexpr (std::same_as<F, Write>)
    return ((op.fd->flags() | static_cast<std::int32_t>(op.flag)) & O_APPEND) == 0;
  else if constexpr (AnyOf<F, Setxattr, Fsetxattr>)
    return op.flags == 0;  // create and replace tell what was there before
  else if constexpr (std::same_as<F, CopyFileRange>)
    return op.from->gfid() != op.to->gfid();  // a range may overlap its copy
  else if constexpr (AnyOf<F, Create, Mknod, Mkdir, Symlink>)
    return op.xdata.contains(keys::gfid_req);
  else if constexpr (std::same_as<F, Rename>)
    return static_cast<bool>(op.from.inode);
  else
    return true;
}

}  // namespace ashlar::client
