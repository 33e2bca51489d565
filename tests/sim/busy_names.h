// The phases in which two clients use the same names while nothing fails.
#pragma once

#include "tests/sim/cluster.h"

namespace ashlar::sim {

/// Runs the phases of the features `slow`, `crowd` and `read-only` in a directory of their own, and
/// removes that directory. All processes must be running. Suspends.
void use_busy_names(Cluster& cluster);

}  // namespace ashlar::sim
