// The Prometheus metrics of requests, errors and clients, which need no `volume profile`.
#pragma once

#include <vector>

#include "glusterd/monitor/metrics_text.h"
#include "glusterd/monitor/node_facts.h"

namespace ashlar::glusterd {

void add_traffic_metrics(MetricsText& out, const std::vector<BrickFacts>& bricks);

}  // namespace ashlar::glusterd
