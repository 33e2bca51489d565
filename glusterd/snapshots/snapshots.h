// Snapshots: owns and runs the parts of glusterd that create, serve, delete and restore snapshots.
// See docs/internals/snapshot-management.md.
#pragma once

#include "glusterd/snapshots/brick_work.h"
#include "glusterd/snapshots/captures.h"

namespace ashlar::glusterd {

class Snapshots : public Component {
 public:
  /// The arguments must outlive this object.
  Snapshots(Lane& lane, const Settings& settings, Cluster& cluster, Pool& pool, Bricks& bricks,
            SelfHeal& self_heal, Rebalances& rebalances)
      : processes(lane, settings, cluster, bricks),
        nodes(lane, cluster, pool, bricks, self_heal, rebalances, processes),
        captures(lane, cluster, pool, bricks, nodes),
        brick_work(lane, settings, cluster, bricks, self_heal, processes, nodes),
        lane_(lane),
        cluster_(cluster) {}

  /// Keeps the captures and the bricks' copies in line with the configuration. `processes` is a
  /// component of its own.
  void supervise() override;
  void close() override;

  SnapshotProcesses processes;
  SnapshotNodes nodes;
  SnapshotCaptures captures;
  SnapshotBrickWork brick_work;

 private:
  Lane& lane_;
  Cluster& cluster_;
};

}  // namespace ashlar::glusterd
