// The Prometheus metrics of the quality-of-service rules.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/fiber.h"
#include "glusterd/report/metrics_text.h"

namespace ashlar::glusterd {

class Bricks;
class Cluster;

/// The counters of one rule on one brick.
struct QosFacts {
  std::string volume, brick, who;
  std::uint64_t requests = 0, bytes = 0, delayed = 0;
};

/// Asks this node's bricks of the volumes that have rules. Suspends.
std::vector<QosFacts> collect_qos_facts(const Cluster& cluster, Bricks& bricks, Nanos wait);
void add_qos_metrics(MetricsText& out, const std::vector<QosFacts>& rules);

}  // namespace ashlar::glusterd
