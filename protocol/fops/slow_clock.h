// When a brick regards the time stamp of a change as coming from a slow clock.
#pragma once

#include <cstdint>

#include "core/iatt.h"

namespace ashlar {

/// Whether the stamp is too old for a request that another one has overtaken. The client's clock
/// has then been set back, or is slower than that of the previous writer. A change of content with
/// such a stamp advances the ctime by a nanosecond.
inline bool is_from_slow_clock(const FileTime& time, const FileTime& ctime) {
  constexpr std::int64_t overtaken_max_s = 2;
  return time.sec + overtaken_max_s < ctime.sec;
}

}  // namespace ashlar
