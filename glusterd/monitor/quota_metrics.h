// The Prometheus metrics of quota.
#pragma once

#include <vector>

#include "glusterd/quota/survey.h"
#include "glusterd/report/metrics_text.h"

namespace ashlar::glusterd {

/// Adds nothing if there are no surveys.
void add_quota_metrics(MetricsText& out, const std::vector<Survey>& surveys);

}  // namespace ashlar::glusterd
