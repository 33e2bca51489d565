// Rebalances: the rebalance and remove-brick tasks that this node coordinates, at most one per
// volume. First each node that has bricks runs a job that migrates its own files. Then one process
// on this node crawls the whole volume.
//
// The task and its progress are stored in the volume's node_state.info, in GlusterFS's format. A
// running task survives crashes. A dead process is restarted and continues from the state on the
// bricks (docs/internals/migration.md), and a restarted glusterd adopts the running process.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "glusterd/pool/pool.h"
#include "glusterd/rebalance/class_runs.h"
#include "glusterd/rebalance/node_jobs.h"
#include "glusterd/services/component.h"
#include "glusterd/store/cluster.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::glusterd {

class Rebalances : public Component {
 public:
  /// The arguments must outlive this object.
  Rebalances(Lane& lane, const Settings& settings, Cluster& cluster, const Pool& pool, FileOps& ops)
      : class_runs(lane, settings, cluster, ops,
                   [this](const std::string& volume) { return is_running(volume); }),
        lane_(lane),
        settings_(settings),
        cluster_(cluster),
        pool_(pool),
        ops_(ops),
        jobs_(lane, settings, cluster) {}

  /// Returns the volume's task, unless it never had one or the last one was forgotten.
  std::optional<RebalanceTask> find(const std::string& volume) const;
  bool is_running(const std::string& volume) const;

  /// Loads the stored tasks. Call it before any other function. Suspends.
  void load();
  /// Stores the task and starts its processes. Suspends.
  /// errors  the process fails to start; the task then has the status "failed"
  Outcome<Void> start(const std::string& volume, RebalanceTask task);
  /// Polls the task's processes and updates its progress. Suspends.
  void refresh(const std::string& volume);
  /// Stops the task after the migrations in progress. Suspends.
  void stop(const std::string& volume);
  /// Stops and deletes the task, when it is no longer of interest or its volume is deleted.
  /// Suspends.
  void forget(const std::string& volume);
  /// Voids the result of a rebalance that has ended, because a brick was replaced. Suspends.
  void reset_result(const std::string& volume, RebalanceReset cause);

  /// Asks the decommissioned bricks which files they hold, after the remove-brick task has ended.
  /// Updates the task's skipped files accordingly, and returns whether there are none. Suspends.
  /// errors  the bricks cannot be examined
  Outcome<bool> are_leaving_bricks_empty(const std::string& volume);

  /// Serves a job_request() from another coordinator. Suspends.
  /// errors  as NodeJobs::serve_request
  Outcome<RebalanceProgress> serve_job(const nlohmann::json& args);
  std::optional<RebalanceTask> find_job(const std::string& volume) const {
    return jobs_.find(volume);
  }

  /// Polls running tasks and restarts their processes, until close(). Suspends.
  void supervise() override;
  /// Stops this node's jobs. Processes that crawl a whole volume keep running. Suspends.
  void close() override;

  /// A component of its own. start() stops the volume's run.
  ClassRuns class_runs;

 private:
  struct Entry {
    RebalanceTask task;
    std::unique_ptr<RebalanceProcess> process;  // crawls the whole volume
    std::map<Gfid, Nanos> silent_since;         // when each node stopped reporting its job
  };

  std::string state_file(const std::string& volume) const;
  void save(const std::string& volume, const RebalanceTask& task);
  RebalanceProcess& process_of(const std::string& volume);
  void end_processes(const std::string& volume);
  void end_orphaned_jobs();
  RebalanceSpec spec_of_examination(const std::string& volume) const;
  bool ask(const std::string& volume, bool stops);
  std::vector<NodeJob> assign_jobs(const std::string& volume) const;
  Outcome<RebalanceProgress> ask_node(const Gfid& node, const cli_protocol::Request& request);
  void poll_jobs(const std::string& volume, JobAction action);

  Lane& lane_;
  const Settings& settings_;
  Cluster& cluster_;
  const Pool& pool_;
  FileOps& ops_;
  NodeJobs jobs_;
  const Log log_{"management"};
  Mutex changing_;
  std::map<std::string, Entry> entries_;
};

}  // namespace ashlar::glusterd
