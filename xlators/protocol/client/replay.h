// Which requests may be resent when the connection was lost before their reply. The brick may or
// may not have carried out the first attempt (docs/internals/reconnect.md).
#pragma once

#include "core/fops.h"
#include "protocol/compound/atomic_put.h"
#include "protocol/inode_keys.h"

namespace ashlar::client {

/// Always resent: these change nothing on the brick except the state of the new connection.
template <class F>
concept HarmlessToRepeat =
    InodeRead<F> ||
    AnyOf<F, Lookup, Statfs, Open, Opendir, Readdir, Readdirp, Getactivelk, Fsync, Fsyncdir>;

/// Idempotent: resent if the brick has fenced the old connection, so the first attempt has ended.
template <class F>
concept SameWhenRepeated =
    AnyOf<F, Write, Truncate, Ftruncate, Setattr, Fsetattr, Setxattr, Fsetxattr, Removexattr,
          Fremovexattr, Fallocate, Discard, Zerofill, CopyFileRange, Flush, Lk>;

/// Resent only if a lookup of the names shows that the first attempt was not carried out.
template <class F>
concept VerifiedBeforeResend = EntryWriteOrPut<F>;

/// Whether the brick is asked to log the outcome, so that the request takes effect exactly once.
template <class F>
bool is_logged(const F& op) {
  if constexpr (std::same_as<F, Write>) return append_keys::is_append(op);
  return VerifiedBeforeResend<F>;
}

/// Exceptions within the kinds above.
template <class F>
bool is_repeatable(const F& op) {
  if constexpr (std::same_as<F, Write>)
    return !append_keys::is_append(op);
  else if constexpr (AnyOf<F, Setxattr, Fsetxattr>)
    return op.flags == 0;  // XATTR_CREATE and XATTR_REPLACE depend on the earlier state
  else if constexpr (std::same_as<F, CopyFileRange>)
    return op.from->gfid() != op.to->gfid();  // a range may overlap its copy
  else if constexpr (AnyOf<F, Create, Mknod, Mkdir, Symlink>)
    return op.xdata.contains(keys::gfid_req);
  else if constexpr (std::same_as<F, Put>)
    return atomic_put::is_requested(op);  // otherwise the name does not prove the data
  else if constexpr (std::same_as<F, Rename>)
    return op.from.inode || op.xdata.contains(recycle::keep_key);
  else
    return true;
}

}  // namespace ashlar::client
