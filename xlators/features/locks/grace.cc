// features/locks: the time after a brick's start in which POSIX locks go to those only who had
// them.
//
// A brick that ends takes its clients' locks with it, and the clients take them again when they are
// back. Until then nobody else may have them, or two programs would hold the same lock. So a brick
// that grants POSIX locks marks its root, and the next process on a marked root lets strangers wait
// for `grace`. Clients of GlusterFS do not take locks again; they lose them, as they always did.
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
    log_.warning("the mark of POSIX locks cannot be read; strangers wait for {} s: {}",
                 grace / std::chrono::seconds(1), ashlar::describe(found.error()));
  is_marked_ = found.has_value();
  grace_ends_ = lane().now() + grace;
  nursery_.spawn([this] { end_grace(); });
  return Void{};
}

void Locks::end_grace() {
  if (this_fiber::sleep_until(grace_ends_) == Wake::canceled) return;
  if (has_granted_posix_ || !is_marked_) return;
  // Nobody came back. A lock that is granted from here on sets the mark again.
  is_marked_ = false;
  Call own = own_call();
  Removexattr remove{.loc = Loc::of(inodes().root()), .name_ = std::string(posix_locks_xattr.text)};
  if (auto removed = next(own, remove); !removed)
    log_.warning("the mark of POSIX locks stays on the brick: {}",
                 ashlar::describe(removed.error()));
}

Errno Locks::wait_for_reclaims(const Lk& op) {
  if (lane().now() >= grace_ends_ || op.xdata.contains(keys::lock_reclaim)) return Errno::ok;
  return this_fiber::sleep_until(grace_ends_) == Wake::canceled ? Errno::intr : Errno::ok;
}

/// cost  nothing but for the first lock in the life of the process
void Locks::mark_locked() {
  has_granted_posix_ = true;
  if (std::exchange(is_marked_, true)) return;
  Call own = own_call();
  Setxattr set{.loc = Loc::of(inodes().root())};
  set.dict.set_bytes(posix_locks_xattr, "1");
  if (auto done = next(own, set); !done)
    log_.warning(
        "the brick cannot be marked: when it is killed, POSIX locks may go to others "
        "before their holders are back: {}",
        ashlar::describe(done.error()));
}

}  // namespace ashlar::locks
