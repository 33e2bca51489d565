// How protocol/client tells its parent why a descriptor is bad. The key never leaves the client.
#pragma once

#include <chrono>

#include "protocol/keys.h"

namespace ashlar::missing_file {

/// The pauses between a client's attempts to open an idle file on a brick that lacks it.
inline constexpr std::chrono::nanoseconds retry_pause_min = std::chrono::seconds(2);
inline constexpr std::chrono::nanoseconds retry_pause_max = std::chrono::seconds(30);

}  // namespace ashlar::missing_file
