// features/locks: keeps the POSIX locks of a mount whose client is being replaced, and decides
// whether a client may reclaim a lock.
//
// That a lock is free does not make it safe to reclaim: another program may have held it in
// between, and the first one would then continue from what it had read before. So the brick grants
// a reclaimed lock only if its history shows no such holder. A refusal reaches the program only
// through the locked file, however, and a lock often guards other files. A mount that expects a
// successor therefore has its locks kept for Locks::keep_time after its connection has ended.
#include "protocol/lock_keys.h"
#include "xlators/features/locks/locks.h"

namespace ashlar::locks {

void Locks::record_ended_locks(InodeLocks& locks) {
  for (const LockSummary& ended : locks.posix.take_ended()) history_.add(locks.inode.gfid(), ended);
}

void Locks::keep_posix_locks(InodeLocks& locks, const ClientPtr& gone) {
  const Nanos until = lane().now() + keep_time;
  ClientPtr stand_in;
  locks.posix.for_each_granted([&](PosixLock& lock) {
    if (!lock.outlives_connection || lock.is_kept() || !is_same_client(lock.holder.client, gone))
      return;
    if (!stand_in) stand_in = ClientPtr(new Client(gone->uid()));
    lock.holder.client = stand_in;
    lock.fd_number = 0;
    lock.kept_until = until;
  });
  if (stand_in && !std::exchange(expires_kept_locks_, true))
    nursery_.spawn([this, until] { expire_kept_locks(until); });
}

void Locks::expire_kept_locks(Nanos next) {
  while (next != never && this_fiber::sleep_until(next) != Wake::canceled) {
    const Nanos now = lane().now();
    next = never;
    for (const InodePtr& inode : locked_inodes()) {
      InodeLocks& locks = *find_locks(*inode);
      const auto is_due = [&](const PosixLock& lock) { return lock.kept_until <= now; };
      const bool has_expired = locks.posix.drop_granted(is_due) > 0;
      for (const PosixLock& lock : locks.posix.granted()) next = std::min(next, lock.kept_until);
      if (!has_expired) continue;
      log_.warning("released POSIX locks on <gfid:{}> that their mount has not reclaimed in {} s",
                   inode->gfid().text(), keep_time / std::chrono::seconds(1));
      serve_waiting_posix(locks);
    }
  }
  expires_kept_locks_ = false;
}

void Locks::clear_kept_locks(InodeLocks& locks, const PosixLock& request) {
  std::vector<Holder> holders;
  for (const PosixLock& lock : locks.posix.granted())
    if (lock.is_kept() && lock.claimant == request.claimant &&
        lock.holder.owner == request.holder.owner)
      holders.push_back(lock.holder);
  for (const Holder& holder : holders) locks.posix.clear(holder, request.range);
}

/// A client reclaims all its locks before it asks for new ones. The locks that are still kept by
/// then were released by their programs, or granted in a reply that did not arrive.
void Locks::drop_unreclaimed_locks(InodeLocks& locks, std::uint64_t claimant) {
  const auto is_its_own = [&](const PosixLock& lock) {
    return lock.is_kept() && lock.claimant == claimant;
  };
  if (locks.posix.drop_granted(is_its_own) > 0) serve_waiting_posix(locks);
}

Errno Locks::reclaim(InodeLocks& locks, const PosixLock& wanted, const Lk& op) {
  clear_kept_locks(locks, wanted);
  record_ended_locks(locks);
  std::vector<LockSummary> held;
  for (const PosixLock& lock : locks.posix.granted())
    if (is_same_holder(lock.holder, wanted.holder)) held.push_back(lock.summary());
  const std::optional<std::int64_t> proof = op.xdata.get_int(lock_restore::key);
  const auto is_allowed = [&] {
    return proof == std::to_underlying(lock_restore::Proof::quorum) ||
           history_.allows_reclaim(locks.inode.gfid(), wanted.summary(), held,
                                   op.xdata.contains(lock_resume::key));
  };
  bool is_granted = is_allowed() && !locks.posix.conflict(wanted);
  if (is_granted) {
    locks.posix.set(wanted);
  } else if (proof && is_allowed()) {
    Ticket ticket;
    const auto place = locks.posix.enqueue_first({.lock = wanted, .ticket = &ticket});
    if (ticket.wait(lane().now() + lock_restore::wait_time) == Wake::signaled)
      is_granted = ticket.outcome() == Errno::ok;
    else
      locks.posix.withdraw(place);
    // The history shows whether the conflicting lock was undone, or a program has held it.
    if (is_granted && !is_allowed()) {
      locks.posix.clear(wanted.holder, wanted.range);
      locks.posix.take_ended();
      is_granted = false;
    }
  }
  serve_waiting_posix(locks);
  return is_granted ? Errno::ok : Errno::again;
}

}  // namespace ashlar::locks
