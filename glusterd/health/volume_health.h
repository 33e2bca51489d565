// Judges one volume by the nodes' reports: redundancy, capacity, heal backlog and tasks.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <vector>

#include "glusterd/health/pool_report.h"
#include "glusterd/health/problems.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// The brick as its node reports it. Its state is "unknown" if that node does not report.
BrickReport find_brick_report(const std::vector<PoolMember>& members, const Volume& volume,
                              const Brick& brick);

/// Returns the volume's entry in the pool report, and appends its problems. The entry's state
/// reflects only which bricks are online, because some of the problems may yet be silenced.
nlohmann::json volume_health(const Volume& volume, const std::vector<PoolMember>& members,
                             std::vector<Problem>& problems);

/// Whether the brick refuses changes for lack of space or inodes.
bool is_full_brick(const Volume& volume, const BrickReport& report);

}  // namespace ashlar::glusterd
