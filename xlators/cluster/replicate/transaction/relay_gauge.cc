// Alternates between direct and relayed writes, and stays with the faster route.
#include "xlators/cluster/replicate/transaction/relay_gauge.h"

#include <algorithm>

namespace ashlar::replicate {
namespace {

constexpr Nanos phase_length_max = std::chrono::minutes(1);

}  // namespace

void RelayGauge::begin(Route route, Nanos now) {
  advance(now);
  ++in_flight(route);
}

void RelayGauge::end(Route route, std::uint64_t bytes, Nanos now) {
  constexpr double memory_s = 2;
  advance(now);
  const bool counts = route == route_ && is_measuring();
  --in_flight(route);
  if (!counts || phase_.seconds <= 0) return;
  ++phase_.writes;
  phase_.bytes += static_cast<double>(bytes);
  if (phase_.seconds > memory_s) {
    phase_.bytes /= 2;
    phase_.seconds /= 2;
  }
  if (route_ == Route::direct)
    judge_direct();
  else
    judge_relayed();
}

/// Writes on the other route use the same link, so nothing is measured while there are any.
bool RelayGauge::is_measuring() {
  return in_flight(route_) > 0 && in_flight(route_) == in_flight_[0] + in_flight_[1];
}

void RelayGauge::advance(Nanos now) {
  if (is_measuring()) {
    phase_.length += now - last_event_;
    phase_.seconds += std::chrono::duration<double>(now - last_event_).count();
  }
  last_event_ = now;
}

/// Above the rate of three copies on 2 Gbit/s, the processors are often the limit. Relaying is then
/// tried only on a long stream, where the trial costs little.
void RelayGauge::judge_direct() {
  constexpr double sample_bytes = 1 << 20, slow_bytes_per_s = 80e6;
  constexpr Nanos long_stream = std::chrono::seconds(2);
  constexpr int relayed_per_direct = 100;
  if (phase_.length < phase_ends_ || phase_.bytes < sample_bytes) return;
  if (phase_.bytes_per_s() > slow_bytes_per_s && phase_.length < long_stream) return;
  direct_bytes_per_s_ = phase_.bytes_per_s();
  change_to(Route::relayed, relayed_per_direct * phase_.length);
}

void RelayGauge::judge_relayed() {
  constexpr std::uint64_t trial_writes = 6;
  constexpr Nanos trial_time = 2 * direct_time_min, penalty_min = std::chrono::seconds(2);
  constexpr double gain_min = 1.3;
  if (phase_.writes < trial_writes || phase_.length < trial_time) return;
  if (phase_.bytes_per_s() < gain_min * direct_bytes_per_s_) {
    last_penalty_ = std::clamp(2 * last_penalty_, penalty_min, phase_length_max);
    change_to(Route::direct, last_penalty_);
  } else if (phase_.length >= phase_ends_) {
    last_penalty_ = Nanos(0);
    change_to(Route::direct, direct_time_min);  // the link may have become faster
  }
}

void RelayGauge::change_to(Route route, Nanos duration) {
  route_ = route;
  phase_ = {};
  phase_ends_ = std::min(duration, phase_length_max);
}

}  // namespace ashlar::replicate
