// Ashlar's extensions of the LK fop. See docs/internals/protocol-extensions.md.
#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>

#include "core/fops.h"
#include "protocol/keys.h"

namespace ashlar::lock_keys {

/// What EAGAIN means in the reply to a request with keys::lock_reclaim.
inline constexpr std::string_view reclaim_refusal =
    "another program has the lock, or may have had it meanwhile";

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

// How a set brings a POSIX lock to a brick that lacks it. See docs/internals/locks.md.
namespace ashlar::lock_restore {

/// What shows that no other program has had the lock.
enum class Proof : std::uint8_t {
  history = 0,  ///< The brick must check its history, as for any reclaim.
  quorum = 1,   ///< A quorum of the set has kept the lock.
};

/// How long a client keeps the grant of the first brick while other bricks refuse the lock.
inline constexpr std::chrono::milliseconds contest_time(340);
inline constexpr std::chrono::milliseconds wait_time = 3 * contest_time;

}  // namespace ashlar::lock_restore

// How an unlink treats distribute's file lock. See docs/internals/locks.md.
//
// A rename takes the file lock first, and the locks on names afterwards. An unlink that waited on
// the brick for the file lock would do so while it holds the lock on its name, which reverses that
// order.
namespace ashlar::file_lock {

inline constexpr const char* domain = "dht.file.migrate";

inline void yield_to_holder(Dict& xdata) { xdata.set_int(yields, 1); }
inline void ignore_holder(Dict& xdata) { xdata.set_int(yields, std::int64_t{0}); }
inline bool has_yielded(const Error& error) {
  return error == Errno::busy && error.xdata.contains(yields);
}

}  // namespace ashlar::file_lock
