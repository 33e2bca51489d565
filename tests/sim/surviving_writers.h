// Programs that never call fsync, and whose client outlives a power loss of the servers.
#pragma once

#include "tests/sim/cluster.h"

namespace ashlar::sim {

/// Needs the guarantee `durability`. Leaves the volume healthy, and without further files.
void outlive_power_losses(Cluster& cluster);

}  // namespace ashlar::sim
