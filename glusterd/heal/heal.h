// The Prometheus metrics of heal's progress.
#pragma once

#include <string>
#include <vector>

#include "glusterd/heal/progress.h"
#include "glusterd/report/metrics_text.h"

namespace ashlar::glusterd {

/// What this node's self-heal daemon reports on a volume.
struct HealFacts {
  std::string volume;
  VolumeHealProgress sets;
};

void add_heal_metrics(MetricsText& out, const std::vector<HealFacts>& volumes);

}  // namespace ashlar::glusterd
