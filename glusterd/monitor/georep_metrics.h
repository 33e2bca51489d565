// The metrics of the geo-replication workers that run on this node.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <vector>

#include "glusterd/report/metrics_text.h"

namespace ashlar::glusterd {

/// `workers` are as GeorepSupervisor::workers() returns them.
void add_georep_metrics(MetricsText& out, const std::vector<nlohmann::json>& workers);

}  // namespace ashlar::glusterd
