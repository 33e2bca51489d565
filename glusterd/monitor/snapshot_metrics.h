// The metrics of snapshots and their schedules. All nodes report the same values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "glusterd/report/metrics_text.h"

namespace ashlar::glusterd {

struct ClusterState;

struct SnapshotFacts {
  std::string volume;
  std::uint64_t complete = 0, active = 0, unfinished = 0, hard_limit = 0;
  std::uint64_t newest_s = 0, interval_s = 0;
};

/// One entry for each volume that has snapshots or a schedule.
std::vector<SnapshotFacts> snapshot_facts(const ClusterState& state);
void add_snapshot_metrics(MetricsText& out, const std::vector<SnapshotFacts>& volumes);

}  // namespace ashlar::glusterd
