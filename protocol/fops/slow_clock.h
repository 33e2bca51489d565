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

inline FileTime next_nanosecond(const FileTime& time) {
  constexpr std::uint32_t nsec_max = 999'999'999;
  return time.nsec >= nsec_max ? FileTime{.sec = time.sec + 1}
                               : FileTime{.sec = time.sec, .nsec = time.nsec + 1};
}

}  // namespace ashlar
