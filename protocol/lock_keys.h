// Ashlar's extensions of the LK fop. See docs/internals/protocol-extensions.md.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/fops.h"
#include "core/keys.h"

namespace ashlar::lock_keys {

/// In a GETLK request: instead of describing a lock, the brick tells whether its mandatory locks
/// would admit the caller's read or write of the range. It fails with EAGAIN if a lock forbids the
/// I/O, and with EBUSY if the caller is fenced.
inline constexpr KeyName tests_io{"ashlar.lk.test-io"};

/// In a GETLK request, within the client: the value is a LockProbe.
inline constexpr KeyName probe{"ashlar.lk.probe"};

/// In a request for a lock, with the value 1: if the connection ends, the brick keeps the lock for
/// some time, because another process will resume the mount and reclaim it.
inline constexpr KeyName keep{"ashlar.lk.keep"};

/// In an unlock, with the value 1: other bricks have refused the lock, so no program has held it.
inline constexpr KeyName rollback{"ashlar.lk.rollback"};

/// In an LK request, within the brick: a text that identifies the sender across reconnects and,
/// for a mount, across graphs and processes. protocol/server sets it.
inline constexpr KeyName claimant{"ashlar.lk.claimant"};

/// In the reply to a request for a lock: a number that identifies the brick process and the
/// connection. The request that reclaims the lock repeats it.
inline constexpr KeyName receipt{"ashlar.lk.receipt"};

/// In a request for a new lock, with the value 1: each brick checks the mode and may offer a
/// delegation. A translator removes the key to forbid that.
inline constexpr KeyName shortcuts{"ashlar.lk.shortcuts"};

/// In the reply to a request with `shortcuts`, with the value 1: after the grant, the file had no
/// sticky bit, so it had not migrated. A set returns the key only if that is certain.
inline constexpr KeyName not_sticky{"ashlar.lk.not-sticky"};

/// In the FGETXATTR that interrupts a waiting request, with the value 1: it applies only to
/// requests with the caller's lk-owner, even if this brick has none.
inline constexpr KeyName same_owner{"ashlar.lk.same-owner"};

/// What EAGAIN means in the reply to a request with keys::lock_reclaim.
inline constexpr std::string_view reclaim_refusal =
    "another program has the lock, or may have had it meanwhile";

/// The virtual xattr through which a brick moves POSIX locks from one fd to another.
inline constexpr KeyName lockinfo{"trusted.glusterfs.lockinfo"};

}  // namespace ashlar::lock_keys

namespace ashlar {

/// The requests in the form of an LK that protocol/client answers without asking its brick.
enum class LockProbe : std::uint8_t {
  none,  ///< An ordinary LK.
  /// Fails with EBADFD if a lock of the fd was lost with a connection. A translator that keeps a
  /// file's data in other places than its locks sends it before I/O through an fd with locks.
  check_locks,
  /// The process is about to end for a successor. The fd is then not released on the brick, which
  /// would release its locks.
  keep_open,
};

inline Lk lock_probe(FdPtr fd, LockProbe kind = LockProbe::check_locks) {
  Lk op{.fd = std::move(fd), .cmd = LockCmd::getlk, .flock = {.type = Flock::read}};
  op.xdata.set_int(lock_keys::probe, static_cast<std::int64_t>(kind));
  return op;
}

inline LockProbe probe_kind(const Lk& op) {
  return static_cast<LockProbe>(op.xdata.get_int(lock_keys::probe).value_or(0));
}

/// Updates `has_locks`, which says whether the fd may hold POSIX locks, after `op` has succeeded.
inline void track_locks(bool& has_locks, const Lk& op, const Lk::Reply& reply) {
  // The reply to an unlock has the type `unlock` if the fd has no lock left.
  if (op.cmd != LockCmd::getlk)
    has_locks = op.flock.type != Flock::unlock || reply.flock.type != Flock::unlock;
}

}  // namespace ashlar
