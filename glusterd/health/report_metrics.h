// The Prometheus metrics that describe the whole pool.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "glusterd/report/metrics_text.h"

namespace ashlar::glusterd {

/// `report` is the result of Health::pool().
void add_report_metrics(MetricsText& out, const nlohmann::json& report);

}  // namespace ashlar::glusterd
