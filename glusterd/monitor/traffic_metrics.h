// The Prometheus metrics of requests, errors and clients, which need no `volume profile`.
#pragma once

#include <vector>

#include "glusterd/report/metrics_text.h"
#include "glusterd/report/node_facts.h"

namespace ashlar::glusterd {

void add_traffic_metrics(MetricsText& out, const std::vector<BrickFacts>& bricks);

}  // namespace ashlar::glusterd
