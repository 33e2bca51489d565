// How storage/posix reports to features/index that the clock has jumped at the time of a change.
#pragma once

#include <chrono>
#include <cstdint>
#include <variant>

#include "core/event.h"
#include "core/lane.h"
#include "protocol/keys.h"

namespace ashlar::clock_jump {

/// Recovery tolerates a clock that is wrong by this much.
inline constexpr std::int64_t error_max_s = 20;

/// Stays the same unless the clock is set.
inline std::int64_t offset_s(Lane& lane) {
  return lane.wall_time().sec - std::chrono::floor<std::chrono::seconds>(lane.now()).count();
}

/// Says that the changes of any time may be recent.
inline CacheInvalidation event() {
  CacheInvalidation report{.gfid = Gfid::root()};
  report.xdata.set_int(recovery_keys::since, 0);
  return report;
}

inline bool is_event(const Event& event) {
  const auto* report = std::get_if<CacheInvalidation>(&event);
  return report != nullptr && !report->client && report->xdata.contains(recovery_keys::since);
}

}  // namespace ashlar::clock_jump
