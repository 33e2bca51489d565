// Takes mandatory locks, and asks all bricks before a read or a write that one may forbid.
#include "xlators/cluster/replicate/mandatory_locks.h"

#include <algorithm>
#include <chrono>

#include "protocol/caller_flags.h"
#include "xlators/cluster/common/lock/caller_locks.h"
#include "xlators/cluster/replicate/transaction/verdict.h"

namespace ashlar::replicate {

bool MandatoryLocks::applies_to(const Lk& op) const {
  if (!is_on() || !op.fd || op.cmd == LockCmd::getlk || op.flock.type == Flock::unlock)
    return false;
  return is_forced() || op.xdata.get_int(keys::lock_mode).value_or(0) != 0;
}

Result<Lk::Reply> MandatoryLocks::lock(Call& call, const Lk& op) {
  Lk at_once = op;
  if (op.cmd == LockCmd::setlkw) at_once.cmd = LockCmd::setlk;
  Lk::Reply reply;
  TRY_VOID(under_guard(op.fd, Flock::write, op.cmd == LockCmd::setlkw, [&]() -> Result<Void> {
    TRY(reply, locks_.serve(call, at_once));
    return Void{};
  }));
  return reply;
}

Result<Void> MandatoryLocks::run_admitted(Call& call, const Io& io,
                                          const std::function<void()>& serve) {
  constexpr auto offset_max = static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max());
  if (io.size == 0 || io.offset > offset_max) {  // no lock can cover it
    serve();
    return Void{};
  }
  const Flock range{
      .type = io.is_write ? Flock::write : Flock::read,
      .start = static_cast<std::int64_t>(io.offset),
      .len = io.size > offset_max - io.offset ? 0 : static_cast<std::int64_t>(io.size),
      .lk_owner = call.lk_owner};
  Result<Void> outcome =
      under_guard(io.fd, Flock::read, (io.fd->flags() & O_NONBLOCK) == 0, [&]() -> Result<Void> {
        TRY_VOID(ask_bricks(call, io.fd, range));
        serve();
        return Void{};
      });
  if (!outcome && outcome.error() == Errno::busy) return group_.raise(io.if_fenced);
  return outcome;
}

/// errors  again: a brick has a conflicting lock · busy: the caller is fenced · notconn
Result<Void> MandatoryLocks::ask_bricks(Call& call, const FdPtr& fd, const Flock& range) {
  Lk test{.fd = fd, .cmd = LockCmd::getlk, .flock = range};
  test.xdata.set_int(lock_keys::tests_io, 1);
  const Answers<Lk> answers = group_.wind_all(group_.up(), call, test);
  if (!failed_with(answers, Errno::again).empty()) return group_.raise(Errno::again);
  const ChildSet admitting = succeeded(answers), fencing = failed_with(answers, Errno::busy);
  // A brick that does not know the key describes a conflicting lock, mandatory or not.
  for (const std::size_t child : admitting)
    if (is_forced() && (*answers[child])->flock.type != Flock::unlock)
      return group_.raise(Errno::again);
  if (fencing.empty()) {
    if (!admitting.empty() && is_quorum(admitting)) return Void{};
    return std::unexpected(shortfall(group_, answers));
  }
  if (admitting.size() * 2 <= group_.size()) return group_.raise(Errno::busy);
  // The caller has its lock on a majority. The other bricks were down when it took the lock. One
  // that fails here refuses the I/O too, and is treated like any brick that fails.
  Lk restore{.fd = fd, .cmd = LockCmd::setlk, .flock = range};
  restore.xdata.set_int(keys::lock_mode, 1);
  if (!fd->is_anonymous()) (void)group_.wind_all(fencing, call, restore);
  return Void{};
}

/// Runs `attempt` under the guard. If it fails with `again` and the caller `waits`, releases the
/// guard, pauses and repeats.
Result<Void> MandatoryLocks::under_guard(const FdPtr& fd, Flock::Type type, bool waits,
                                         const Attempt& attempt) {
  constexpr Nanos pause_max = std::chrono::milliseconds(100);
  const IsEnough is_enough = std::bind_front(&MandatoryLocks::is_quorum, this);
  Call own = caller_flags::for_housekeeping({.pid = fd->pid()});
  own.lk_owner = LkOwner::from_number(group_.lane().random());
  Finodelk guard{.fd = fd,
                 .volume = group_.domain() + ":mandatory",
                 .cmd = LockCmd::setlkw,
                 .flock = {.type = type, .lk_owner = own.lk_owner}};
  Finodelk release = guard;
  release.cmd = LockCmd::setlk;
  release.flock.type = Flock::unlock;
  for (Nanos pause = std::chrono::milliseconds(1);; pause = std::min(2 * pause, pause_max)) {
    Result<Void> outcome = Void{};
    {
      const Shield shield;
      TRY_VOID(pass_lock(group_, own, guard, is_enough));
      outcome = attempt();
      (void)pass_lock(group_, own, release, is_enough);  // or it went with its connection
    }
    if (outcome || outcome.error() != Errno::again || !waits) return outcome;
    if (this_fiber::sleep_for(pause) == Wake::canceled) return group_.raise(Errno::intr);
  }
}

}  // namespace ashlar::replicate
