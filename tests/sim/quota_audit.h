// Checks the bricks' quota ledgers against fresh counts, for the kinds of volumes with quota.
#pragma once

#include "tests/sim/cluster.h"

namespace ashlar::sim {

/// Makes bricks count their usage at a few random moments, while applications work. Suspends.
void recount_at_random(Cluster& cluster);

/// Each brick's ledger must equal a fresh count. The volume must be at rest. Suspends.
void check_ledgers(Cluster& cluster);

}  // namespace ashlar::sim
