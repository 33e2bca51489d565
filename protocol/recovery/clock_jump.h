// How storage/posix reports to features/index that the clock has jumped at the time of a change.
#pragma once

#include <chrono>
#include <cstdint>
#include <variant>

#include "core/event.h"
#include "core/keys.h"
#include "core/lane.h"

namespace ashlar::clock_jump {

/// Recovery tolerates a clock that is wrong by this much.
inline constexpr std::int64_t error_max_s = 20;
inline constexpr KeyName key{"ashlar.clock-jump"};

/// Stays the same unless the clock is set.
inline std::int64_t offset_s(Lane& lane) {
  return lane.wall_time().sec - std::chrono::floor<std::chrono::seconds>(lane.now()).count();
}

inline CacheInvalidation event() {
  CacheInvalidation report{.gfid = Gfid::root()};
  report.xdata.set_int(key, 1);
  return report;
}

inline bool is_event(const Event& event) {
  const auto* report = std::get_if<CacheInvalidation>(&event);
  return report != nullptr && !report->client && report->xdata.contains(key);
}

}  // namespace ashlar::clock_jump
