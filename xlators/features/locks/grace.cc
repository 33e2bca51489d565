// features/locks: the grace period after a brick's start, in which only former holders get POSIX
// locks.
//
// Locks are lost when a brick process ends, and clients reclaim them when they reconnect. Until
// then no other client may get them, or two programs would hold the same lock. So a brick that
// grants POSIX locks sets an xattr on its root, and a process that starts with that xattr delays
// new lock requests for `grace`. GlusterFS's clients do not reclaim locks; they lose them.
#include "protocol/inode_keys.h"
#include "xlators/features/locks/locks.h"

namespace ashlar::locks {

using lock_keys::posix_locks_xattr;

Result<Void> Locks::begin_grace() {
  Call own = own_call();
  Getxattr get{.loc = Loc::of(inodes().root()), .name_ = std::string(posix_locks_xattr.text)};
  const Result<Getxattr::Reply> found = next(own, get);
  if (!found && found.error() == Errno::nodata) return Void{};
  if (!found)
    log_.warning("cannot read {}; new POSIX locks wait {} s while old ones are reclaimed: {}",
                 posix_locks_xattr.text, grace / std::chrono::seconds(1),
                 ashlar::describe(found.error()));
  has_grace_xattr_ = found.has_value();
  grace_ends_ = lane().now() + grace;
  nursery_.spawn([this] { end_grace(); });
  return Void{};
}

void Locks::end_grace() {
  if (this_fiber::sleep_until(grace_ends_) == Wake::canceled) return;
  if (has_granted_posix_ || !has_grace_xattr_) return;
  // No client has reclaimed a lock. The next lock that is granted sets the xattr again.
  has_grace_xattr_ = false;
  Call own = own_call();
  Removexattr remove{.loc = Loc::of(inodes().root()), .name_ = std::string(posix_locks_xattr.text)};
  if (auto removed = next(own, remove); !removed)
    log_.warning("cannot remove {}; the next start has a needless grace period: {}",
                 posix_locks_xattr.text, ashlar::describe(removed.error()));
}

Errno Locks::wait_for_reclaims(const Lk& op) {
  if (lane().now() >= grace_ends_ || op.xdata.contains(keys::lock_reclaim)) return Errno::ok;
  return this_fiber::sleep_until(grace_ends_) == Wake::canceled ? Errno::intr : Errno::ok;
}

/// cost  1 setxattr for the first lock in the life of the process, then none
void Locks::set_grace_xattr() {
  has_granted_posix_ = true;
  if (std::exchange(has_grace_xattr_, true)) return;
  Call own = own_call();
  Setxattr set{.loc = Loc::of(inodes().root())};
  set.dict.set_bytes(posix_locks_xattr, "1");
  if (auto done = next(own, set); !done)
    log_.warning(
        "cannot set {}; after a restart of the brick, other clients may get POSIX locks "
        "before their holders reclaim them: {}",
        posix_locks_xattr.text, ashlar::describe(done.error()));
}

}  // namespace ashlar::locks
