// features/locks: lk and flush, and the release of POSIX locks when their fd closes.
#include <sys/stat.h>

#include "protocol/keys.h"
#include "xlators/features/locks/fd_locks.h"
#include "xlators/features/locks/locks.h"

namespace ashlar::locks {
namespace {

std::uint64_t claimant_of(const Call& call, const Lk& op) {
  std::string_view name = op.xdata.get_text(lock_keys::claimant).value_or("");
  if (name.empty() && call.client) name = call.client->uid();
  return std::hash<std::string_view>()(name);
}

}  // namespace

std::uint64_t Locks::assign_fd_number(Fd& fd) {
  if (fd.is_anonymous()) return 0;
  if (!fd.slots().get<FdLocks>(index()))
    // The number is random, so that one from before a restart cannot match a current fd.
    fd.slots().put(index(),
                   std::make_unique<FdLocks>(*this, *fd.inode(), lane().random() >> 1 | 1));
  return fd_number(fd);
}

std::uint64_t Locks::fd_number(Fd& fd) const {
  const auto* slot = fd.slots().get<FdLocks>(index());
  return slot ? slot->number : 0;
}

Locks::FdLocks::~FdLocks() {
  InodeLocks* locks = owner.find_locks(inode);
  if (!locks) return;
  locks->posix.drop_granted([&](const PosixLock& lock) { return lock.fd_number == number; });
  if (locks->posix.delegation && locks->posix.delegation->fd_number == number)
    owner.end_delegation(*locks);
  owner.serve_waiting_posix(*locks);
}

Result<Lk::Reply> Locks::fop(Call& call, Lk& op) {
  if (!op.fd) return raise(Errno::badf);
  switch (op.cmd) {
    case LockCmd::getlk:
      return get_lock(call, op);
    case LockCmd::setlk:
    case LockCmd::setlkw:
      return set_lock(call, op);
    default:
      return raise(Errno::opnotsupp,
                   "lock reservation and GETLK_FD are not supported; use SETLK and GETLK");
  }
}

Result<Lk::Reply> Locks::get_lock(const Call& call, const Lk& op) {
  const Result<ByteRange> range = ByteRange::of_posix(op.flock.start, op.flock.len);
  if (!range) return raise(range.error().code);
  if (op.xdata.contains(lock_keys::tests_io)) {
    // Without an fd, admit() waits for no lock.
    const Errno outcome =
        admit(call, {.inode = inode_of(op.fd),
                     .offset = static_cast<std::uint64_t>(range->start),
                     .size = static_cast<std::uint64_t>(range->end - range->start) + 1,
                     .is_write = op.flock.type == Flock::write});
    if (outcome != Errno::ok) return raise(outcome);
    return Lk::Reply{.flock = {.type = Flock::unlock}};
  }
  if (const Errno outcome = wait_for_reclaims(op); outcome != Errno::ok) return raise(outcome);
  const PosixLock* conflicting = nullptr;
  if (InodeLocks* locks = find_locks(*op.fd->inode())) {
    const PosixLock wanted{.holder = Holder::of(call),
                           .range = *range,
                           .is_write = op.flock.type == Flock::write,
                           .claimant = claimant_of(call, op),
                           .is_reclaim = op.xdata.contains(keys::lock_reclaim)};
    record_use(*locks, call);
    if (!op.xdata.contains(keys::lock_reclaim)) TRY_VOID(await_closing_holder(*locks, wanted));
    TRY_VOID(await_return_for(op, *locks, wanted));
    conflicting = locks->posix.conflict(wanted);
    if (conflicting) locks->contended_at = lane().now();
  }
  Lk::Reply reply{.flock = op.flock};
  if (conflicting)
    reply.flock = conflicting->flock();
  else
    reply.flock.type = Flock::unlock;
  return reply;
}

Result<Lk::Reply> Locks::set_lock(const Call& call, const Lk& op) {
  const Result<ByteRange> range = ByteRange::of_posix(op.flock.start, op.flock.len);
  if (!range) return raise(range.error().code);
  if (op.flock.type > Flock::unlock) return raise(Errno::inval);
  trace("REQUEST", call, op);
  InodeLocks& locks = locks_of(*op.fd->inode());
  bool is_fencing = false;
  // A holder that was fenced while it was disconnected must not preempt its successor.
  const bool is_reclaim = op.xdata.contains(keys::lock_reclaim);
  if (is_mandatory(op) && op.flock.type != Flock::unlock && !is_reclaim) {
    TRY(is_fencing, is_enforced(*op.fd->inode()));
  }
  PosixLock wanted{.holder = Holder::of(call),
                   .range = *range,
                   .is_write = op.flock.type == Flock::write,
                   .is_mandatory = is_mandatory(op),
                   .claimant = claimant_of(call, op),
                   .outlives_connection = op.xdata.contains(lock_keys::keep),
                   .is_reclaim = is_reclaim};
  if (op.xdata.contains(lock_delegation::hand_back)) return take_back(op, locks, wanted);
  if (const Errno outcome = wait_for_migration(locks); outcome != Errno::ok) return raise(outcome);
  if (op.flock.type == Flock::unlock) return unlock(op, wanted);
  if (const Errno outcome = wait_for_reclaims(op); outcome != Errno::ok) return raise(outcome);
  if (const auto receipt = op.xdata.get_int(lock_keys::receipt);
      is_reclaim && receipt && !receipts_.is_valid(*receipt))
    return raise(Errno::again);
  record_use(locks, call);
  if (op.cmd == LockCmd::setlk && !is_reclaim) TRY_VOID(await_closing_holder(locks, wanted));
  TRY_VOID(await_return_for(op, locks, wanted));
  const bool wants_delegation = asks_for_delegation(locks, op);
  wanted.fd_number = assign_fd_number(*op.fd);
  wanted.asked_at = wanted.granted_at = lane().now();
  if (is_fencing) preempt(locks, wanted);
  Errno outcome = is_reclaim ? reclaim(locks, wanted, op) : try_acquire(locks, wanted);
  if (outcome == Errno::again && op.cmd == LockCmd::setlkw && !is_reclaim) {
    trace("BLOCKED", call, op);
    locks.contended_at = lane().now();
    outcome = wait(locks, wanted);
  }
  trace(outcome == Errno::ok ? "GRANTED" : "TRYAGAIN", call, op);
  if (outcome != Errno::ok) return raise(outcome);
  Lk::Reply reply{.flock = op.flock};
  reply.flock.start = range->start;
  reply.flock.len = range->len();
  if (op.xdata.contains(lock_keys::shortcuts) && lacks_sticky_bit(op.fd)) {
    reply.xdata.set_int(lock_keys::not_sticky, 1);
    if (wanted.fd_number != 0 && may_delegate(locks, call)) {
      reply.xdata.set_int(lock_delegation::offer, 1);
      if (wants_delegation) {
        wanted = delegate(locks, wanted);
        reply.xdata.set_int(lock_delegation::delegate, 1);
      }
    }
  }
  record_for_restart(call, op, wanted, reply.xdata);
  return reply;
}

/// An flock or an OFD lock ends with the release of its fd, for which close(2) does not wait. The
/// flush that precedes it does not show whether a duplicate of the fd remains. Suspends.
Result<Void> Locks::await_closing_holder(InodeLocks& locks, const PosixLock& wanted) {
  const Nanos end = lane().now() + release_time;
  MessageWait waiting(wanted.holder.client);
  while (const PosixLock* held = locks.posix.conflict(wanted)) {
    const Nanos deadline = std::min(held->release_due, end);
    if (deadline <= lane().now()) break;
    waiting.begin();
    if (locks.posix_changed.wait(deadline) == Wake::canceled) return raise(Errno::intr);
  }
  return Void{};
}

/// After an error the client reads the mode itself, and reports what is wrong.
bool Locks::lacks_sticky_bit(const FdPtr& fd) {
  Call own = own_call();
  Fstat look{.fd = fd};
  const Result<Fstat::Reply> now = next(own, look);
  return now && (now->stat.mode & S_ISVTX) == 0;
}

bool Locks::is_mandatory(const Lk& op) const {
  constexpr std::int64_t mandatory_mode = 1;
  return mode_ == Mandatory::forced ||
         (mode_ == Mandatory::optimal && op.xdata.get_int(keys::lock_mode) == mandatory_mode);
}

Errno Locks::try_acquire(InodeLocks& locks, const PosixLock& wanted) {
  drop_unreclaimed_locks(locks, wanted.claimant);
  if (locks.posix.conflict(wanted)) return Errno::again;
  locks.posix.set(wanted);
  serve_waiting_posix(locks);  // a downgraded lock may unblock other requests
  return Errno::ok;
}

/// The holder first loses its own locks on the range. Otherwise two holders of a read lock that
/// both upgrade would deadlock. Suspends.
Errno Locks::wait(InodeLocks& locks, const PosixLock& wanted) {
  locks.posix.clear(wanted.holder, wanted.range);
  locks.posix.grant_waiting(lane().now());
  Ticket ticket;
  const auto place = locks.posix.enqueue({.lock = wanted, .ticket = &ticket});
  list(locks);
  if (ticket.wait() == Wake::signaled) return ticket.outcome();
  locks.posix.withdraw(place);
  list(locks);
  return Errno::intr;
}

Result<Lk::Reply> Locks::unlock(const Lk& op, const PosixLock& request) {
  InodeLocks& locks = locks_of(*op.fd->inode());
  clear_kept_locks(locks, request);
  record_ended_locks(locks);
  locks.posix.clear(request.holder, request.range);
  if (op.xdata.contains(lock_keys::rollback)) locks.posix.take_ended();  // no program has held it
  Lk::Reply reply = reply_to_unlock(op, locks);
  serve_waiting_posix(locks);
  return reply;
}

Lk::Reply Locks::reply_to_unlock(const Lk& op, const InodeLocks& locks) const {
  Lk::Reply reply{.flock = op.flock};
  const std::uint64_t number = fd_number(*op.fd);
  if (number != 0 && locks.posix.has_lock_of_fd(number)) reply.flock.type = Flock::read;
  return reply;
}

Result<Flush::Reply> Locks::fop(Call& call, Flush& op) {
  if (!op.fd) return raise(Errno::badf);
  InodeLocks* locks = find_locks(*op.fd->inode());
  if (!locks) return every(call, op);
  if (locks->is_migrated) return raise(Errno::remote);
  if (call.lk_owner.is_null()) {
    const std::uint64_t number = fd_number(*op.fd);
    const auto is_of_fd = [&](const PosixLock& lock) {
      return number != 0 && lock.fd_number == number;
    };
    locks->posix.drop_waiting(Errno::again,
                              [&](const auto& request) { return is_of_fd(request.lock); });
    locks->posix.drop_granted(is_of_fd);
  } else {
    // Requests of the process's other threads keep waiting: they do not belong to the closed file.
    const Holder holder = Holder::of(call);
    locks->posix.drop_granted(
        [&](const PosixLock& lock) { return is_same_holder(lock.holder, holder); });
    locks->posix.for_each_granted([&, number = fd_number(*op.fd)](PosixLock& lock) {
      if (number != 0 && lock.fd_number == number) lock.release_due = lane().now() + release_time;
    });
  }
  serve_waiting_posix(*locks);
  return every(call, op);
}

void Locks::serve_waiting_posix(InodeLocks& locks) {
  locks.posix.grant_waiting(lane().now());
  locks.posix_changed.wake_all();
  list(locks);
}

}  // namespace ashlar::locks
