#pragma once

#include <fcntl.h>

#include "core/fops.h"
#include "xlators/features/leases/file_leases.h"

// Which fops leases bind, and how.
namespace ashlar::leases {

template <class F>
concept ReadsContent = AnyOf<F, Read, Seek>;
/// Not those that set xattrs, as in GlusterFS, nor flush and fsync, which change nothing.
template <class F>
concept ChangesFile =
    AnyOf<F, Write, Truncate, Ftruncate, Setattr, Fsetattr, Fallocate, Discard, Zerofill, Link>;
/// Also the locks that translators of clients take before they change all copies of a file: who
/// waits for a lease while it holds them would keep the lease's owner from writing back.
template <class F>
concept LocksRange = AnyOf<F, Lk, Inodelk, Finodelk>;

inline Access access_of_open(std::int32_t flags) {
  return (flags & O_ACCMODE) == O_RDONLY && !(flags & O_TRUNC) ? Access::read : Access::change;
}

/// Nothing: no lease forbids it.
template <class F>
std::optional<Access> access_of(const F& op) {
  if constexpr (ReadsContent<F>) return Access::read;
  if constexpr (ChangesFile<F>) return Access::change;
  if constexpr (std::same_as<F, Open>) return access_of_open(op.flags);
  if constexpr (LocksRange<F>) {
    if (op.flock.type == Flock::unlock || op.cmd == LockCmd::getlk) return {};
    return op.flock.type == Flock::read ? Access::read : Access::change;
  }
  return {};
}

/// False: who asks wants to hear at once that it would have to wait.
template <class F>
bool may_wait(const F& op) {
  if constexpr (AnyOf<F, Open, Create>) return (op.flags & O_NONBLOCK) == 0;
  if constexpr (std::same_as<F, Lk>) return op.cmd == LockCmd::setlkw;
  return true;
}

}  // namespace ashlar::leases
