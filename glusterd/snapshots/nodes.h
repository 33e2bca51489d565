// SnapshotNodes: the requests that a node sends to all nodes with bricks of a snapshot, and the
// code that answers them.
#pragma once

#include <map>
#include <nlohmann/json_fwd.hpp>
#include <set>
#include <string>
#include <vector>

#include "glusterd/rebalance/rebalance.h"
#include "glusterd/snapshots/processes.h"

namespace ashlar::glusterd {

/// What a node reports on one brick's part of a snapshot.
struct SnapshotBrickStatus {
  bool is_reachable = false;  // its node has answered; otherwise the rest is unknown
  bool exists = false;
  bool is_disk_lost = false;  // the brick's own directory is gone
  bool is_healing = false;
  pid_t pid = -1;  // -1: not running
  std::string failure;
};

/// All methods suspend.
class SnapshotNodes {
 public:
  /// The arguments must outlive this object.
  SnapshotNodes(Lane& lane, Cluster& cluster, Pool& pool, Bricks& bricks, Rebalances& rebalances,
                SnapshotProcesses& processes)
      : lane_(lane),
        cluster_(cluster),
        pool_(pool),
        bricks_(bricks),
        rebalances_(rebalances),
        processes_(processes) {}

  /// Checks that a capture can begin: enough of its bricks run, and no rebalance does. Returns the
  /// bricks that are down. A clone needs all bricks.
  Outcome<std::set<std::string>> check_ready(const Snapshot& capture);
  /// Checks that the bricks of the capture have every change that its missing bricks have.
  /// errors  also if that cannot be determined
  Outcome<Void> check_complete(const Snapshot& capture);
  /// Sends one of capture::requests to the bricks of the capture, and returns their replies.
  /// changes  the field `changes` of the request, by brick
  /// errors  a brick cannot be reached or has failed; the message names it
  Outcome<std::vector<nlohmann::json>> send(const Snapshot& capture, const char* request,
                                            const std::map<std::string, std::string>& changes = {});
  /// The same for one brick on this node.
  Result<nlohmann::json> send_local(const Snapshot& capture, const Brick& brick,
                                    const std::string& request, const std::string& changes = {});
  /// Returns one entry for each brick of the snapshot's origin.
  std::vector<SnapshotBrickStatus> status(const Snapshot& snapshot);

  /// Answers a request of the operation snapshot-node.
  Outcome<nlohmann::json> serve(const nlohmann::json& args);

 private:
  /// Returns the reply for each of `bricks`, in order.
  std::vector<Outcome<nlohmann::json>> ask_all(const std::vector<Brick>& bricks,
                                               const nlohmann::json& args);
  /// The record of a capture in progress. Waits for it if `may_lag` is set.
  Outcome<Snapshot> find_capture(const Gfid& id, bool may_lag);
  /// The highest features.recycle-min-free of the bins on the file system of this local brick.
  double percent_to_keep_free(const Brick& brick) const;
  Outcome<nlohmann::json> serve_check(const nlohmann::json& args);
  Outcome<nlohmann::json> serve_send(const nlohmann::json& args);
  nlohmann::json serve_status(const Gfid& id);

  Lane& lane_;
  Cluster& cluster_;
  Pool& pool_;
  Bricks& bricks_;
  Rebalances& rebalances_;
  SnapshotProcesses& processes_;
};

}  // namespace ashlar::glusterd
