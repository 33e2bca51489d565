// The metrics of spares, of nodes in maintenance, and of what glusterd posts over HTTP.
#pragma once

#include "glusterd/report/metrics_text.h"

namespace ashlar::glusterd {

struct Services;

void add_pool_metrics(MetricsText& out, const Services& services);

}  // namespace ashlar::glusterd
