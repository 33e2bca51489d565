// Finds out whether relayed writes are faster than direct ones (docs/internals/stream-writes.md).
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "core/lane.h"

namespace ashlar::replicate {

enum class Route : std::uint8_t { direct, relayed };

/// Measures the throughput of large writes on the current route, and tries the other route from
/// time to time. Relaying is kept only while it is clearly faster, which means that the client's
/// link is the limit. All durations count only the time in which such writes are in flight.
class RelayGauge {
 public:
  /// The route that the next write should take.
  Route route() const { return route_; }
  /// Bracket each large write, whichever route it takes. `bytes` is 0 if the write has failed.
  void begin(Route route, Nanos now);
  void end(Route route, std::uint64_t bytes, Nanos now);

 private:
  /// The writes since the route was last changed.
  struct Phase {
    Nanos length{0};
    std::uint64_t writes = 0;
    /// Both are halved regularly, so that recent writes have more weight.
    double bytes = 0, seconds = 0;
    double bytes_per_s() const { return bytes / seconds; }
  };
  static constexpr Nanos direct_time_min = std::chrono::milliseconds(40);

  std::size_t& in_flight(Route route) { return in_flight_[static_cast<std::size_t>(route)]; }
  bool is_measuring();
  void advance(Nanos now);
  void judge_direct();
  void judge_relayed();
  void change_to(Route route, Nanos duration);

  Route route_ = Route::direct;
  Phase phase_;
  Nanos phase_ends_ = direct_time_min;  ///< The length at which the other route is tried.
  Nanos last_penalty_{0};               ///< The length of the direct phase after the last loss.
  double direct_bytes_per_s_ = 0;
  std::array<std::size_t, 2> in_flight_{};
  Nanos last_event_{0};
};

}  // namespace ashlar::replicate
