// The parts of the health report that describe activity: load, the busiest clients and events.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <vector>

#include "glusterd/health/pool_report.h"

namespace ashlar::glusterd {

/// Adds `clients` and `events` to the report, and `load` to each of its volumes and nodes.
void add_activity(const std::vector<PoolMember>& members, nlohmann::json& report);

}  // namespace ashlar::glusterd
