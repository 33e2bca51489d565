// SnapshotProcesses: runs this node's bricks of each active snapshot, and a self-heal daemon for a
// snapshot while those bricks have something to heal.
#pragma once

#include <cstddef>
#include <memory>
#include <set>
#include <string>

#include "glusterd/services/bricks.h"

namespace ashlar::glusterd {

/// The key of a brick is its directory, and that of a daemon is the name of its volume.
class SnapshotProcesses : public ProcessSupervisor {
 public:
  /// The arguments must outlive this object.
  SnapshotProcesses(Lane& lane, const Settings& settings, Cluster& cluster, Bricks& bricks)
      : ProcessSupervisor(lane), settings_(settings), cluster_(cluster), bricks_(bricks) {}

  struct Status {
    std::shared_ptr<BrickProcess> process;  // null unless it is online
    RestartFacts restarts;
    bool is_healing = false;
  };
  /// `brick` is the brick of the origin.
  Status status(const Snapshot& snapshot, const Brick& brick) const;

 private:
  ProcessSpecs wanted() override;
  ProcessSpecs leftovers() override;
  Nanos after_pass() override { return next_check_; }
  /// The indices of the origin's bricks that are on this node and have a copy.
  std::vector<std::size_t> local_copies(const Snapshot& snapshot) const;
  ProcessSpecs brick_specs(const Snapshot& snapshot);
  ProcessSpec healer_spec(const Snapshot& snapshot) const;
  bool needs_healer(const Snapshot& snapshot, std::size_t index);

  const Settings& settings_;
  Cluster& cluster_;
  Bricks& bricks_;
  std::set<Gfid> healed_;  // active snapshots whose bricks here need no daemon
  Nanos next_check_ = never;
};

}  // namespace ashlar::glusterd
