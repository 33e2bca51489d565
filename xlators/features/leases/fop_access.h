// Classifies fops by the access to a file that they need, for conflicts with leases.
#pragma once

#include <fcntl.h>

#include "core/fops.h"
#include "protocol/fops/effects.h"
#include "xlators/features/leases/file_leases.h"

namespace ashlar::leases {

/// Includes the inode locks that cluster translators take before they change a file. A client that
/// held those while it waited for a lease would keep the lease's owner from writing back.
template <class F>
concept LocksRange = AnyOf<F, Lk, Inodelk, Finodelk>;

inline Access access_of_open(std::int32_t flags) {
  return (flags & O_ACCMODE) == O_RDONLY && !(flags & O_TRUNC) ? Access::read : Access::change;
}

/// Returns nothing if no lease can forbid the fop.
template <class F>
std::optional<Access> access_of(const F& op) {
  if constexpr (AnyOf<F, Read, Seek>) return Access::read;
  if constexpr (std::same_as<F, Open>) return access_of_open(op.flags);
  if constexpr (LocksRange<F>) {
    if (op.flock.type == Flock::unlock || op.cmd == LockCmd::getlk) return {};
    return op.flock.type == Flock::read ? Access::read : Access::change;
  }
  // As in GlusterFS, a lease does not cover xattrs.
  const Effects effects = effects_of(op);
  if (effects.data || effects.attributes || std::same_as<F, Link>) return Access::change;
  return {};
}

/// False if the caller wants an immediate error instead of waiting.
template <class F>
bool may_wait(const F& op) {
  if constexpr (AnyOf<F, Open, Create>) return (op.flags & O_NONBLOCK) == 0;
  if constexpr (std::same_as<F, Lk>) return op.cmd == LockCmd::setlkw;
  return true;
}

}  // namespace ashlar::leases
