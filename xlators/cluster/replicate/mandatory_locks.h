// Mandatory locks across the bricks of a replica set. See docs/internals/locks.md.
#pragma once

#include <fcntl.h>

#include <cstdint>
#include <functional>
#include <limits>

#include "xlators/cluster/common/lock/set_locks.h"
#include "xlators/cluster/replicate/group.h"

namespace ashlar::replicate {

/// The fops that a mandatory lock can block.
template <class F>
concept BlockedByLocks = AnyOf<F, Read, Write, Truncate, Ftruncate, Discard, Zerofill>;

/// Decides for the whole set whether mandatory locks admit a read or a write. If each brick decided
/// alone, one that lacks the lock would carry out a write that the others refuse. A write that
/// waited on a brick would also hold its transaction's lock, which the lock's holder needs.
///
/// An inode lock, the guard, keeps the answer valid: I/O holds it shared, and a request for a
/// mandatory lock holds it exclusively. Nobody waits for a POSIX lock while holding it.
class MandatoryLocks {
 public:
  MandatoryLocks(Group& group, SetLocks& locks) : group_(group), locks_(locks) {}

  /// Whether the volume has mandatory locks.
  bool is_on() const { return is_forced() || group_.options().mandatory_locking == "optimal"; }
  /// Whether the request asks for a mandatory lock.
  bool applies_to(const Lk& op) const;
  /// Takes a mandatory lock. A blocking request polls. Suspends.
  /// cost  3 round trips
  Result<Lk::Reply> lock(Call& call, const Lk& op);

  /// Returns `serve()` once the locks admit the fop. Suspends.
  /// errors  again: a lock forbids it, and the caller cannot wait · busy: a fenced write · intr
  /// cost    3 round trips more
  template <BlockedByLocks F, class Serve>
  Result<typename F::Reply> admit(Call& call, const F& op, Serve serve) {
    if (call.is_internal() || !target_inode(op)) return serve();
    Io io{.offset = op.offset, .is_write = !std::same_as<F, Read>};
    if constexpr (FdFop<F>)
      io.fd = op.fd;
    else
      io.fd = Fd::anonymous(InodePtr(target_inode(op)), O_WRONLY | O_NONBLOCK);
    if constexpr (requires { op.size; }) io.size = op.size;
    if constexpr (std::same_as<F, Write>) io.size = op.data.size();
    if constexpr (std::same_as<F, Write>) io.if_fenced = Errno::busy;
    Result<typename F::Reply> reply = group_.raise(Errno::io);
    TRY_VOID(run_admitted(call, io, [&] { reply = serve(); }));
    return reply;
  }

 private:
  struct Io {
    FdPtr fd;
    std::uint64_t offset = 0, size = std::numeric_limits<std::uint64_t>::max();
    bool is_write = false;
    Errno if_fenced = Errno::again;
  };
  using Attempt = std::function<Result<Void>()>;

  bool is_forced() const { return group_.options().mandatory_locking == "forced"; }
  bool is_quorum(ChildSet children) const { return group_.is_enough_to_lock(children); }
  Result<Void> run_admitted(Call& call, const Io& io, const std::function<void()>& serve);
  Result<Void> ask_bricks(Call& call, const FdPtr& fd, const Flock& range);
  Result<Void> under_guard(const FdPtr& fd, Flock::Type type, bool waits, const Attempt& attempt);

  Group& group_;
  SetLocks& locks_;
};

}  // namespace ashlar::replicate
