// features/locks: lets the only client that uses a file grant the file's POSIX locks itself.
//
// During a delegation the brick does not know which locks exist. The delegation therefore counts as
// a write lock on the whole file: for other requests, in the history, and after its connection has
// ended. See docs/internals/locks.md.
#include <algorithm>
#include <chrono>
#include <functional>
#include <string>
#include <utility>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/cluster/lock_delegation.h"
#include "xlators/features/locks/locks.h"

namespace ashlar::locks {

void Locks::record_use(InodeLocks& locks, const Call& call) const {
  const std::size_t user = call.client ? std::hash<std::string>()(call.client->uid()) : 0;
  if (std::exchange(locks.last_user, user) != user)
    locks.contended_at = std::max(locks.contended_at, locks.last_used_at);
  locks.last_used_at = lane().now();
}

/// A delegation in the history refuses the reclaims of all other clients, even of locks that
/// conflict with none that was really granted. So there is none while a reclaim is likely.
bool Locks::may_delegate(const InodeLocks& locks, const Call& call) const {
  constexpr Nanos quiet_time = std::chrono::seconds(5);
  const Nanos now = lane().now();
  const bool is_connected = call.client && call.deadline > now;
  if (!is_connected || !options_.notifies || has_mandatory_locking() || locks.migrator)
    return false;
  const bool awaits_reclaim = (grace_ends_ != Nanos(0) && now < grace_ends_ + keep_time) ||
                              receipts_.has_lost_since(locks.inode.gfid(), now - keep_time);
  const auto is_its_own = [&](const PosixLock& lock) {
    return !lock.is_kept() && lock.holder.client == call.client;
  };
  return !awaits_reclaim && locks.contended_at < now - quiet_time &&
         locks.last_user == std::hash<std::string>()(call.client->uid()) &&
         !locks.posix.delegation && locks.posix.waiting().empty() &&
         std::ranges::all_of(locks.posix.granted(), is_its_own);
}

/// The two can differ, for example after clear-locks or an interrupted request.
bool Locks::asks_for_delegation(const InodeLocks& locks, const Lk& op) {
  const auto expected = op.xdata.get_int(lock_delegation::delegate);
  if (!expected) return false;
  lock_delegation::Digest digest;
  for (const PosixLock& lock : locks.posix.granted())
    digest.add(lock.holder.owner, lock.is_write, lock.range.start, lock.range.end);
  return digest.value() == *expected;
}

PosixLock Locks::delegate(InodeLocks& locks, PosixLock lock) {
  invariant(!locks.posix.delegation && locks.posix.waiting().empty(),
            "locks are delegated to one client, and only while no request waits");
  lock.range = {};
  lock.is_write = lock.is_delegation = true;
  lock.asked_at = lock.granted_at = lane().now();
  locks.posix.drop_granted([&](const PosixLock& held) {
    invariant(held.holder.client == lock.holder.client,
              "a delegation replaces only the locks of its client");
    return true;
  });
  locks.posix.delegation = lock;
  locks.recalled_at.reset();
  list(locks);
  return lock;
}

/// Without a delegation the request has no effect: the brick has not granted it, or clear-locks
/// has removed it. A client returns a kept delegation after it has reclaimed its locks.
Result<Lk::Reply> Locks::take_back(const Lk& op, InodeLocks& locks, PosixLock lock) {
  const std::optional<PosixLock>& held = locks.posix.delegation;
  const bool is_live = held && !held->is_kept() && held->holder.client == lock.holder.client;
  if (op.flock.type == Flock::unlock) {
    if (is_live || (held && held->is_kept() && held->claimant == lock.claimant))
      end_delegation(locks);
  } else if (is_live) {
    lock.fd_number = assign_fd_number(*op.fd);
    lock.asked_at = lock.granted_at = lane().now();
    locks.posix.set(lock);
  }
  serve_waiting_posix(locks);
  return op.flock.type == Flock::unlock ? reply_to_unlock(op, locks) : Lk::Reply{.flock = op.flock};
}

void Locks::recall(InodeLocks& locks) {
  const std::optional<PosixLock>& held = locks.posix.delegation;
  if (!held || locks.recalled_at) return;
  locks.recalled_at = lane().now();
  if (held->is_kept()) return;
  reached("a brick recalls a lock delegation");
  notify_parents(InodelkContention{.client = held->holder.client,
                                   .gfid = locks.inode.gfid(),
                                   .flock = held->flock(),
                                   .domain = std::string(lock_delegation::recall_domain)});
}

Result<Void> Locks::await_return(InodeLocks& locks, Nanos deadline) {
  recall(locks);
  while (locks.posix.delegation && lane().now() < deadline)
    if (locks.delegation_ended.wait(deadline) == Wake::canceled) return raise(Errno::intr);
  return Void{};
}

/// A blocking request waits in the queue instead, where it can be interrupted. The reclaim of
/// another claimant is refused whatever the holder sends.
Result<Void> Locks::await_return_for(const Lk& op, InodeLocks& locks, const PosixLock& wanted) {
  const bool is_reclaim = op.xdata.contains(keys::lock_reclaim);
  MessageWait waiting(wanted.holder.client);
  while (const std::optional<PosixLock>& held = locks.posix.delegation) {
    const bool is_own = held->claimant == wanted.claimant;
    if (is_own && held->is_kept()) {
      if (is_reclaim) break;
      end_delegation(locks);  // a client reclaims all its locks before it asks for new ones
      serve_waiting_posix(locks);
      break;
    }
    recall(locks);
    const Nanos deadline = *locks.recalled_at + (held->is_kept() ? recall_timeout : keep_time);
    if ((is_reclaim ? !is_own : op.cmd == LockCmd::setlkw) || lane().now() >= deadline) break;
    waiting.begin();
    if (locks.delegation_ended.wait(deadline) == Wake::canceled) return raise(Errno::intr);
  }
  return Void{};
}

/// The recall follows the change, so that it also reaches a delegation that was granted meanwhile.
/// After its term the holder grants no lock, so the change need not wait for a silent holder.
void Locks::recall_after_change(const Call& call, Inode& inode) {
  InodeLocks* locks = find_locks(inode);
  if (!locks || !call.client || call.pid == pids::self_heal) return;
  record_use(*locks, call);
  const std::optional<PosixLock>& held = locks->posix.delegation;
  if (!held || is_same_client(held->holder.client, call.client)) return;
  reached("a change by another client recalls a lock delegation");
  MessageWait waiting(call.client);
  waiting.begin();
  // The change has been made. The wait fails only if nobody awaits the reply any more.
  (void)await_return(*locks, held->granted_at + lock_delegation::term);
}

/// The client may not have noticed the end of the connection, and grants locks until its term ends.
void Locks::keep_delegation(InodeLocks& locks, const ClientPtr& gone) {
  std::optional<PosixLock>& held = locks.posix.delegation;
  if (!held || held->is_kept() || held->holder.client != gone) return;
  reached("a lock delegation outlives its connection");
  history_.add(locks.inode.gfid(), held->summary());
  held->fd_number = 0;
  held->kept_until = held->outlives_connection ? lane().now() + keep_time
                                               : held->granted_at + lock_delegation::term;
  locks.delegation_ended.wake_all();  // the holder's successor may be waiting to reclaim
  nursery_.spawn([this, inode = InodePtr(&locks.inode), until = held->kept_until] {
    InodeLocks& file = *find_locks(*inode);
    const auto is_there = [&] {
      return file.posix.delegation && file.posix.delegation->kept_until == until;
    };
    while (is_there() && lane().now() < until)
      if (file.delegation_ended.wait(until) == Wake::canceled) return;
    if (!is_there()) return;
    end_delegation(file);
    serve_waiting_posix(file);
  });
}

void Locks::end_delegation(InodeLocks& locks) {
  const std::optional<PosixLock> ended = std::exchange(locks.posix.delegation, std::nullopt);
  if (!ended) return;
  if (!ended->is_kept()) history_.add(locks.inode.gfid(), ended->summary());
  if (locks.recalled_at) locks.contended_at = lane().now();
  locks.delegation_ended.wake_all();
}

}  // namespace ashlar::locks
