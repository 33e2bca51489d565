// The status of geo-replication sessions, gathered from the nodes that run their workers.
#pragma once

#include <nlohmann/json.hpp>
#include <vector>

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

/// One object for each session of the pool; see docs/internals/geo-replication.md. Suspends.
std::vector<nlohmann::json> georep_status(Services& services);

}  // namespace ashlar::glusterd
