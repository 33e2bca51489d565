// The phase in which both clients keep writing to one file while nothing fails.
#pragma once

#include "tests/sim/cluster.h"

namespace ashlar::sim {

/// Runs the phase of the feature `turns` on a file of its own, and removes that file. All processes
/// must be running. Suspends.
void write_to_shared_file(Cluster& cluster);

}  // namespace ashlar::sim
