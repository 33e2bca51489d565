// features/locks: unlink, rmdir and rename of inodes that clients have locked.
//
// A client that holds an inode lock is in the middle of a change. A removal would interrupt that
// change at a different point on each brick. So the holder gets a contention notice, and the
// removal waits.
#include "protocol/caller_flags.h"
#include "protocol/lock_keys.h"
#include "xlators/features/locks/locks.h"

namespace ashlar::locks {
namespace {

/// A client takes distribute's locks on a file or a layout before it locks names. A removal holds
/// the lock on its name, so waiting for one of them would reverse that order.
bool precedes_name_locks(std::string_view domain) {
  return domain.starts_with("dht.") || domain == unlink_keys::copy_domain;
}

/// A rename, a heal or a cleanup holds the lock on the name. The holder of the file lock takes that
/// lock next, and then checks the name again. Only the unlink of an older client has to wait,
/// because nothing else keeps it out of a rename that is under way.
template <class F>
OnFileLock file_lock_rule(const Call& call, const F& op) {
  if (const auto yields = op.xdata.get_int(file_lock::yields))
    return *yields != 0 ? OnFileLock::fail : OnFileLock::proceed;
  if (!std::same_as<F, Unlink>) return OnFileLock::proceed;
  const bool is_cleanup = call.is_internal() || op.xdata.contains(keys::internal_fop) ||
                          caller_flags::has(call, caller_flags::housekeeping);
  return is_cleanup ? OnFileLock::proceed : OnFileLock::wait;
}

}  // namespace

/// A removal that began before the file lock was granted cannot yield to it any more. The holder
/// relies on its lookup of the name, which must therefore show the outcome of that removal.
Result<Lookup::Reply> Locks::fop(Call& call, Lookup& op) {
  if (range_lock_counts_.has_file_lock() && op.loc.is_named() && call.client &&
      change_order_.wait_for_removal(op.loc) == Wake::canceled)
    return raise(Errno::intr);
  return every(call, op);
}

Result<Unlink::Reply> Locks::fop(Call& call, Unlink& op) { return remove(call, op, op.loc); }
Result<Rmdir::Reply> Locks::fop(Call& call, Rmdir& op) { return remove(call, op, op.loc); }
/// A rename into the recycle bin stands for an unlink of its source, and replaces nothing.
Result<Rename::Reply> Locks::fop(Call& call, Rename& op) {
  return remove(call, op, op.xdata.contains(file_lock::yields) ? op.from : op.to);
}

template <class F>
Result<typename F::Reply> Locks::remove(Call& call, F& op, const Loc& victim) {
  const OnFileLock on_file_lock = file_lock_rule(call, op);
  // An unlink that yields does so to its own client too, in which another thread may be renaming.
  const bool may_yield = on_file_lock == OnFileLock::fail && range_lock_counts_.has_file_lock();
  if (!may_yield && !range_lock_counts_.has_other_than(call.client)) return every(call, op);
  if (op.xdata.contains(victim_keys::is_locked)) return every(call, op);
  const InodePtr inode = find_victim(call, victim);
  if (!inode) return every(call, op);
  InodeLocks& locks = locks_of(*inode);
  ++locks.removals;
  const Result<Void> waited = wait_for_holders(call, locks, on_file_lock);
  Result<typename F::Reply> reply = waited ? every(call, op) : std::unexpected(waited.error());
  --locks.removals;
  serve_waiting<RangeExtent>(locks);
  return reply;
}

/// Returns the inode that the name leads to, if this graph knows it; other inodes have no locks.
/// Suspends.
InodePtr Locks::find_victim(Call& call, const Loc& victim) {
  if (victim.inode) return victim.inode;
  Lookup lookup{.loc = victim};
  const Result<Lookup::Reply> found = next(call, lookup);
  // If the lookup fails, the removal reports the error.
  return found ? inodes().find(found->stat.gfid) : InodePtr();
}

/// errors  intr · busy: a client holds the file lock. Suspends.
Result<Void> Locks::wait_for_holders(const Call& call, InodeLocks& locks, OnFileLock on_file_lock) {
  const Nanos deadline = lane().now() + removal_timeout;
  const auto is_file_lock = [](std::string_view domain) { return domain == file_lock::domain; };
  const auto counts = [&](std::string_view domain) {
    return is_file_lock(domain) ? on_file_lock != OnFileLock::proceed
                                : !precedes_name_locks(domain);
  };
  for (MessageWait waiting(call.client);;) {
    if (on_file_lock == OnFileLock::fail && locks.has_other_range_holder({}, is_file_lock)) {
      Error yielded(Errno::busy, name());
      yielded.xdata.set_int(file_lock::yields, 1);
      return std::unexpected(std::move(yielded));
    }
    if (!locks.has_other_range_holder(call.client, counts)) break;
    std::vector<Event> notices;
    const RangeDomain::Lock everything{.holder = {.client = call.client},
                                       .extent = {.range = {}, .is_write = true}};
    for (RangeDomain& domain : locks.range_domains)
      collect_notices(locks, domain, everything, notices);
    send(notices);
    waiting.begin();
    const Wake wake = locks.range_locks_changed.wait(deadline);
    // protocol/server sets the deadline when the connection ends.
    if (wake == Wake::canceled || call.deadline <= lane().now()) return raise(Errno::intr);
    if (wake == Wake::signaled) continue;
    log_.warning(
        "removing <gfid:{}> although clients did not release their locks on it within {} s; "
        "they may get ESTALE",
        locks.inode.gfid().text(),
        std::chrono::duration_cast<std::chrono::seconds>(removal_timeout).count());
    break;
  }
  return Void{};
}

/// During a removal, only internal callers and clients that already hold an inode lock get more.
bool Locks::is_open_to(const InodeLocks& locks, const Holder& holder) const {
  return locks.removals == 0 || holder.is_internal() || locks.has_range_lock_of(holder.client);
}

}  // namespace ashlar::locks
