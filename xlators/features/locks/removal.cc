// features/locks: unlink, rmdir and rename of inodes that clients have locked.
//
// A client that holds a range lock is in the middle of something that the removal would cut short:
// its bricks would differ in what they saw of it. So it is told, and the removal waits.
#include "protocol/entry_keys.h"
#include "xlators/features/locks/locks.h"

namespace ashlar::locks {

Result<Unlink::Reply> Locks::fop(Call& call, Unlink& op) { return remove(call, op, op.loc); }
Result<Rmdir::Reply> Locks::fop(Call& call, Rmdir& op) { return remove(call, op, op.loc); }
Result<Rename::Reply> Locks::fop(Call& call, Rename& op) { return remove(call, op, op.to); }

template <class F>
Result<typename F::Reply> Locks::remove(Call& call, F& op, const Loc& victim) {
  if (!range_census_.has_other_than(call.client)) return every(call, op);
  if (op.xdata.contains(victim_keys::is_locked)) return every(call, op);
  const InodePtr inode = find_victim(call, victim);
  if (!inode) return every(call, op);
  InodeLocks& locks = locks_of(*inode);
  ++locks.removals;
  Result<typename F::Reply> reply = raise(Errno::intr);
  if (wait_for_holders(call, locks) == Errno::ok) reply = every(call, op);
  --locks.removals;
  serve_waiting<RangeExtent>(locks);
  return reply;
}

/// The inode that the name leads to, if it is one that this graph knows; others have no locks.
/// Suspends.
InodePtr Locks::find_victim(Call& call, const Loc& victim) {
  if (victim.inode) return victim.inode;
  Lookup lookup{.loc = victim};
  const Result<Lookup::Reply> found = next(call, lookup);
  // Whatever is wrong with the name, the removal will say so.
  return found ? inodes().find(found->stat.gfid) : InodePtr();
}

/// errors  intr. Suspends.
Errno Locks::wait_for_holders(const Call& call, InodeLocks& locks) {
  const Nanos deadline = lane().now() + removal_patience;
  while (locks.has_other_range_holder(call.client)) {
    std::vector<Event> notices;
    const RangeDomain::Lock everything{.holder = {.client = call.client},
                                       .extent = {.range = {}, .is_write = true}};
    for (RangeDomain& domain : locks.range_domains)
      note_contention(locks, domain, everything, notices);
    send(notices);
    const Wake wake = locks.range_locks_changed.wait(deadline);
    if (wake == Wake::canceled) return Errno::intr;
    if (wake == Wake::signaled) continue;
    log_.warning(
        "<gfid:{}> is removed although clients have held locks on it for {} s since asked "
        "to let go; they may get stale errors",
        locks.inode.gfid().text(),
        std::chrono::duration_cast<std::chrono::seconds>(removal_patience).count());
    return Errno::ok;
  }
  return Errno::ok;
}

/// While an inode is being removed, only those go on that have begun.
bool Locks::is_open_to(const InodeLocks& locks, const Holder& holder) const {
  return locks.removals == 0 || holder.pid < 0 || locks.has_range_lock_of(holder.client);
}

}  // namespace ashlar::locks
