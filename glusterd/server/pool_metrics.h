// The metrics of spares and of nodes in maintenance.
#pragma once

#include "glusterd/monitor/metrics_text.h"

namespace ashlar::glusterd {

struct Services;

void add_pool_metrics(MetricsText& out, const Services& services);

}  // namespace ashlar::glusterd
