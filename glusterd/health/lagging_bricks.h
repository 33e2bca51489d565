// The problem of a brick that clients have left behind. Its own node may see no fault at all.
#pragma once

#include <cstdint>
#include <vector>

#include "glusterd/health/pool_report.h"
#include "glusterd/health/problems.h"

namespace ashlar::glusterd {

/// Goes by the events of the last ten minutes. `now_s` is in seconds since 1970.
void judge_lagging_bricks(const Volume& volume, const std::vector<PoolMember>& members,
                          std::int64_t now_s, std::vector<Problem>& problems);

}  // namespace ashlar::glusterd
