// SnapshotBrickWork: deletes and restores snapshots on this node's bricks. The configuration lists
// the work until a node reports it as done, so a node that was down or crashed catches up.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "glusterd/services/self_heal.h"
#include "glusterd/snapshots/nodes.h"

namespace ashlar::glusterd {

class SnapshotBrickWork {
 public:
  /// The arguments must outlive this object.
  SnapshotBrickWork(Lane& lane, const Settings& settings, Cluster& cluster, Bricks& bricks,
                    SelfHeal& self_heal, SnapshotProcesses& processes, SnapshotNodes& nodes)
      : lane_(lane),
        settings_(settings),
        cluster_(cluster),
        bricks_(bricks),
        self_heal_(self_heal),
        processes_(processes),
        nodes_(nodes) {}

  /// Starts the work that is due, one piece at a time for each brick. Does not suspend.
  void reconcile();
  /// Waits for the work in progress. Suspends.
  void close() { nursery_.close(); }

  /// Why the last work on that brick failed, or an empty string.
  std::string failure_of(const Brick& brick) const;

 private:
  struct Worker {
    Nanos next = {};  // `never` while it works
    std::string failure;
    Gfid cleaned_up;  // the last restore whose old content has been removed
    Gfid begun;       // the last restore for which the self-heal daemon was restarted
  };

  void start(const Brick& brick, std::function<Outcome<Void>()> work);
  void start_pending(const Snapshot& snapshot, const Brick& brick);
  bool is_in_volume(const Snapshot& snapshot, const Brick& brick) const;
  Outcome<Void> restore(const Snapshot& snapshot, const Brick& brick);
  Outcome<Void> prepare_refill(const Snapshot& snapshot, const Volume& volume, const Brick& brick);
  Outcome<std::vector<Brick>> await_restored_peers(const Volume& volume, const Brick& brick);
  Outcome<Void> remove(const Snapshot& snapshot, const Brick& brick);
  Outcome<Void> report_done(const Snapshot& snapshot, const Brick& brick);

  Lane& lane_;
  const Settings& settings_;
  Cluster& cluster_;
  Bricks& bricks_;
  SelfHeal& self_heal_;
  SnapshotProcesses& processes_;
  SnapshotNodes& nodes_;
  const Log log_{"management"};
  std::map<std::string, Worker> workers_;  // by "HOST:/path"
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
