// RecycleBins: runs and reports on the daemons that expire the entries of the recycle bins.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "glusterd/commands/services.h"
#include "glusterd/services/volume_daemons.h"

namespace ashlar::glusterd {

/// It runs on the node of the first reachable brick, while the bin is on or still exists. A bin
/// that is to be emptied has a daemon on each of its nodes. The arguments must outlive the result.
VolumeDaemons::Kind recycle_daemon(const Settings& settings, const Bricks& bricks);

/// Whether the volume keeps deleted files, or its local brick still has a bin. Suspends.
bool uses_recycle_bin(const Volume& volume, const Brick& brick);

struct RecycleFacts {
  std::string volume;
  bool is_up = false;
  std::string error;  // of the daemon's last pass
  std::uint64_t removed_by_age = 0, removed_for_space = 0;
  bool was_short_of_space = false;  // within the last day
};

class RecycleBins final : public Feature {
 public:
  explicit RecycleBins(Services& services)
      : daemons_(services.lane, services.cluster,
                 recycle_daemon(services.settings, services.bricks)) {}

  std::vector<Component*> components() override { return {&daemons_}; }
  void collect(Services& services, NodeFacts& facts) override;
  void check(Services& services, const NodeFacts& facts, Findings& all) override;
  void add_metrics(Services& services, const NodeFacts& facts, MetricsText& out) const override;

 private:
  VolumeDaemons daemons_;
  std::vector<RecycleFacts> bins_;
};

}  // namespace ashlar::glusterd
