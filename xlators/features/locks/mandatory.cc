// features/locks: mandatory locks, which block the I/O of other holders.
//
// A mandatory lock makes the I/O of other holders wait. On a file with the xattr
// trusted.glusterfs.enforce-mandatory-lock, I/O requires a lock of the caller's own, and a lock
// request preempts the current holders. That is how a new owner fences an old one.
#include <fcntl.h>

#include <algorithm>

#include "protocol/disperse/write_ranges.h"
#include "xlators/features/locks/locks.h"

namespace ashlar::locks {
namespace {

constexpr std::uint64_t to_end = std::numeric_limits<std::uint64_t>::max();

/// Returns nothing if the I/O touches no byte that can be locked.
std::optional<ByteRange> range_of(std::uint64_t offset, std::uint64_t size) {
  constexpr auto infinity = static_cast<std::uint64_t>(ByteRange::infinity);
  if (offset > infinity || size == 0) return {};
  const std::uint64_t last = size - 1 > infinity - offset ? infinity : offset + size - 1;
  return ByteRange{static_cast<std::int64_t>(offset), static_cast<std::int64_t>(last)};
}

}  // namespace

bool Locks::has_mandatory_locking() const {
  return mode_ == Mandatory::forced || mode_ == Mandatory::optimal;
}

Errno Locks::admit(const Call& call, const Io& io) {
  if (!has_mandatory_locking() || call.is_internal() || !io.inode) return Errno::ok;
  const std::optional<ByteRange> range = range_of(io.offset, io.size);
  if (!range) return Errno::ok;
  if (const Errno waited = wait_for_reclaims(); waited != Errno::ok) return waited;
  const PosixLock wanted{.holder = Holder::of(call), .range = *range, .is_write = io.is_write};
  const Result<bool> needs_lock = is_enforced(*io.inode);
  if (!needs_lock) return needs_lock.error().code;
  if (*needs_lock) return admit_enforced(locks_of(*io.inode), wanted);
  InodeLocks* locks = find_locks(*io.inode);
  if (!locks || !locks->posix.io_conflict(wanted)) return Errno::ok;
  if (!io.fd || (io.fd->flags() & O_NONBLOCK) != 0) return Errno::again;
  return wait_for_io(*locks, wanted);
}

Errno Locks::admit_enforced(InodeLocks& locks, const PosixLock& io) const {
  const bool is_allowed = locks.posix.covers(io) && !locks.posix.conflict(io);
  return is_allowed ? Errno::ok : Errno::busy;
}

Errno Locks::wait_for_io(InodeLocks& locks, const PosixLock& io) {
  MessageWait waiting(io.holder.client);
  while (has_mandatory_locking() && locks.posix.io_conflict(io)) {
    // The request could otherwise keep the brick from reading the unlock.
    if (!waiting.begin()) return Errno::nolck;
    Ticket ticket;
    const auto place = locks.posix.enqueue({.lock = io, .is_io = true, .ticket = &ticket});
    list(locks);
    if (ticket.wait() != Wake::signaled) {
      locks.posix.withdraw(place);
      list(locks);
      return Errno::intr;
    }
    if (ticket.outcome() != Errno::ok) return ticket.outcome();
  }
  return Errno::ok;
}

Result<bool> Locks::is_enforced(Inode& inode) {
  if (!has_mandatory_locking() || !options_.enforces) return false;
  InodeLocks& locks = locks_of(inode);
  if (!locks.is_enforced) {
    Call call = own_call();
    Getxattr ask{.loc = Loc::of(InodePtr(&inode)), .name_ = std::string(enforce_key.text)};
    const Result<Getxattr::Reply> found = next(call, ask);
    if (locks.is_enforced) return *locks.is_enforced;  // set or removed meanwhile
    const Errno outcome = found ? Errno::ok : found.error().code;
    // A removed file may still be open. The I/O itself reports whether the file is gone.
    if (outcome == Errno::noent || outcome == Errno::stale) return false;
    if (!found && outcome != Errno::nodata) return std::unexpected(found.error());
    locks.is_enforced = found.has_value();
  }
  return *locks.is_enforced;
}

void Locks::preempt(InodeLocks& locks, const PosixLock& wanted) {
  std::vector<Holder> losers;
  locks.posix.drop_granted([&](const PosixLock& held) {
    if (!PosixLocks::are_in_conflict(held, wanted)) return false;
    losers.push_back(held.holder);
    return true;
  });
  locks.posix.drop_waiting(Errno::busy, [&](const PosixLocks::Request& request) {
    return std::ranges::any_of(
        losers, [&](const Holder& loser) { return is_same_holder(loser, request.lock.holder); });
  });
}

template <class F>
Result<typename F::Reply> Locks::do_io(Call& call, F& op, const Io& io) {
  const Errno outcome = admit(call, io);
  // Only a write reports with EBUSY that the caller was fenced.
  if (outcome == Errno::busy && !AnyOf<F, Write>) return raise(Errno::again);
  if (outcome != Errno::ok) return raise(outcome);
  return every(call, op);
}

Result<Read::Reply> Locks::fop(Call& call, Read& op) {
  return do_io(call, op, {inode_of(op.fd), op.fd.get(), op.offset, op.size, false});
}
Result<Write::Reply> Locks::fop(Call& call, Write& op) {
  if (!has_mandatory_locking() || !write_ranges::has_list(op))
    return do_io(call, op, {inode_of(op.fd), op.fd.get(), op.offset, op.data.size(), true});
  // While a group of writes waited for one range, another could be locked. So a group never waits:
  // without a descriptor it gets EAGAIN, and the client then sends its writes one at a time.
  for (const write_ranges::Range& range : write_ranges::of(op))
    if (const Errno outcome =
            admit(call, {inode_of(op.fd), nullptr, range.offset, range.size, true});
        outcome != Errno::ok)
      return raise(outcome);
  return every(call, op);
}
Result<Truncate::Reply> Locks::fop(Call& call, Truncate& op) {
  return do_io(call, op, {op.loc.inode.get(), nullptr, op.offset, to_end, true});
}
Result<Ftruncate::Reply> Locks::fop(Call& call, Ftruncate& op) {
  return do_io(call, op, {inode_of(op.fd), op.fd.get(), op.offset, to_end, true});
}
Result<Discard::Reply> Locks::fop(Call& call, Discard& op) {
  return do_io(call, op, {inode_of(op.fd), op.fd.get(), op.offset, op.size, true});
}
Result<Zerofill::Reply> Locks::fop(Call& call, Zerofill& op) {
  return do_io(call, op, {inode_of(op.fd), op.fd.get(), op.offset, op.size, true});
}
Result<CopyFileRange::Reply> Locks::fop(Call& call, CopyFileRange& op) {
  const Errno outcome = admit(call, {inode_of(op.from), op.from.get(), op.off_in, op.size, false});
  if (outcome != Errno::ok) return raise(Errno::again);
  return do_io(call, op, {inode_of(op.to), op.to.get(), op.off_out, op.size, true});
}

Result<Open::Reply> Locks::fop(Call& call, Open& op) {
  const bool truncates = (op.flags & O_TRUNC) != 0 && op.loc.inode;
  if (truncates && has_mandatory_locking() && !call.is_internal()) {
    if (const Errno waited = wait_for_reclaims(); waited != Errno::ok) return raise(waited);
    InodeLocks* locks = find_locks(*op.loc.inode);
    if (locks && locks->posix.has_mandatory()) return raise(Errno::again);
  }
  return every(call, op);
}

template <class F>
Result<typename F::Reply> Locks::set_enforcement(Call& call, F& op, Inode* inode,
                                                 bool is_enforced) {
  if (!has_mandatory_locking() || !options_.enforces)
    return raise(Errno::inval,
                 fmt::format("{} needs the volume options locks.mandatory-locking and "
                             "features.enforce-mandatory-lock",
                             enforce_key.text));
  Result<typename F::Reply> reply = every(call, op);
  if (reply && inode) locks_of(*inode).is_enforced = is_enforced;
  return reply;
}

Result<Removexattr::Reply> Locks::fop(Call& call, Removexattr& op) {
  if (op.name_ == enforce_key.text) return set_enforcement(call, op, op.loc.inode.get(), false);
  return every(call, op);
}
Result<Fremovexattr::Reply> Locks::fop(Call& call, Fremovexattr& op) {
  if (op.name_ == enforce_key.text) return set_enforcement(call, op, inode_of(op.fd), false);
  return every(call, op);
}

template Result<Setxattr::Reply> Locks::set_enforcement(Call&, Setxattr&, Inode*, bool);
template Result<Fsetxattr::Reply> Locks::set_enforcement(Call&, Fsetxattr&, Inode*, bool);

}  // namespace ashlar::locks
