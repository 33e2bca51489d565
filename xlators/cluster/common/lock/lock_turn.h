// Turns: clients that keep using one object hand its lock over after a series of fops, and not
// after each one. See docs/internals/locks.md.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "core/lane.h"

namespace ashlar::cluster {

/// The period in which an eager lock admits further fops although another client waits for it.
struct LockTurn {
  static constexpr std::size_t uses_max = 64;
  static constexpr Nanos time_max = std::chrono::milliseconds(100);

  Nanos ends_at;
  Nanos idle_max;    ///< The turn ends earlier if the lock has had no user for this long.
  std::size_t uses;  ///< Includes one use for all that preceded the turn.
};

/// The outcome of a client's recent turns with one lock. A turn with a single use has only delayed
/// the other clients, so the next hand-overs come at once. Each such turn doubles their number.
class TurnHistory {
 public:
  /// Called once for each contended lock. Returns whether that lock gets a turn.
  bool allow_turn() {
    if (skips_left_ == 0) return true;
    --skips_left_;
    return false;
  }
  void record(const LockTurn& ended) {
    skips_ = ended.uses > 1 ? 0 : std::clamp<std::uint8_t>(2 * skips_, 1, skips_max);
    skips_left_ = skips_;
  }

 private:
  static constexpr std::uint8_t skips_max = 64;

  std::uint8_t skips_ = 0, skips_left_ = 0;
};

}  // namespace ashlar::cluster
