// How a set brings a POSIX lock to a brick that lacks it. See docs/internals/locks.md.
#pragma once

#include <chrono>
#include <cstdint>

#include "core/keys.h"

namespace ashlar::lock_restore {

/// In a request with keys::lock_reclaim, with a value of Proof. A conflicting lock may be a grant
/// that its client is about to undo, so the request waits for `wait_time`, ahead of all others.
inline constexpr KeyName key{"ashlar.lk.restore"};

/// What shows that no other program has had the lock.
enum class Proof : std::uint8_t {
  history = 0,  ///< The brick must check its history, as for any reclaim.
  quorum = 1,   ///< A quorum of the set has kept the lock.
};

/// How long a client keeps the grant of the first brick while other bricks refuse the lock.
inline constexpr std::chrono::milliseconds contest_time(340);
inline constexpr std::chrono::milliseconds wait_time = 3 * contest_time;

}  // namespace ashlar::lock_restore
