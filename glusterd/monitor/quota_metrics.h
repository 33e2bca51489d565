// The Prometheus metrics of quota.
#pragma once

#include <vector>

#include "glusterd/monitor/metrics_text.h"
#include "glusterd/quota/survey.h"

namespace ashlar::glusterd {

/// Adds nothing if there are no surveys.
void add_quota_metrics(MetricsText& out, const std::vector<Survey>& surveys);

}  // namespace ashlar::glusterd
