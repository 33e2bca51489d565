// A phase in which programs hold, await and test POSIX locks while one brick after another fails.
#pragma once

#include <set>
#include <string>

#include "tests/sim/cluster.h"

namespace ashlar::sim {

/// Runs the phase in some histories whose volume can spare any brick. No call may fail, no lock may
/// be lost or overlooked, and each brick must have all locks again after each failure.
/// Returns the paths that the phase has created.
std::set<std::string> perhaps_lock_through_failures(Cluster& cluster);

}  // namespace ashlar::sim
