// The state of this node's recycle daemons, and their Prometheus metrics.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "glusterd/report/metrics_text.h"

namespace ashlar::glusterd {

class VolumeDaemons;

struct RecycleFacts {
  std::string volume;
  bool is_up = false;
  std::string error;  // of the daemon's last pass
  std::uint64_t removed_by_age = 0, removed_for_space = 0;
  bool was_short_of_space = false;  // within the last day
};

/// Asks the daemons. Takes a second at most. Suspends.
std::vector<RecycleFacts> collect_recycle_facts(const VolumeDaemons& daemons);
/// Adds nothing if there are no daemons.
void add_recycle_metrics(MetricsText& out, const std::vector<RecycleFacts>& bins);

}  // namespace ashlar::glusterd
