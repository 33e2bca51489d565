// The time after which glusterd takes silence for a failure.
#pragma once

#include <chrono>

namespace ashlar::glusterd {

/// A node, a process or a disk that is silent for less than this time is only slow. It exceeds the
/// default of network.ping-timeout, for which clients wait.
inline constexpr std::chrono::seconds longest_pause{45};

}  // namespace ashlar::glusterd
