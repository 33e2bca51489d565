// Rebalance tasks of this node: one for each volume at most. The nodes with bricks move their shares at its request;
// then a process here goes through the whole volume.
//
// What a task is, and how far it came, is in the volume's node_state.info, as GlusterFS keeps it. A
// task that was in progress goes on whatever dies: the process, which is started again and goes by
// what it finds (docs/internals/migration.md), or glusterd, which takes up the process that runs.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "glusterd/pool/pool.h"
#include "glusterd/rebalance/node_jobs.h"
#include "glusterd/store/cluster.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::glusterd {

class Rebalances {
 public:
  /// All of them outlive it.
  Rebalances(Lane& lane, const Settings& settings, Cluster& cluster, const Pool& pool, FileOps& ops)
      : lane_(lane),
        settings_(settings),
        cluster_(cluster),
        pool_(pool),
        ops_(ops),
        jobs_(lane, settings, cluster) {}

  /// The volume's task; nothing when it never had one, or the last one was taken back.
  std::optional<RebalanceTask> find(const std::string& volume) const;
  bool is_running(const std::string& volume) const;

  /// Reads what tasks there were, before anything else is asked. Suspends.
  void load();
  /// Notes the task and starts its processes. Suspends.
  /// errors  the file system · the process does not come up: the task counts as failed then
  Outcome<Void> start(const std::string& volume, RebalanceTask task);
  /// Asks the processes how they stand, and notes it. Suspends.
  void refresh(const std::string& volume);
  /// Ends the work; the files that move now are finished first. Suspends.
  void stop(const std::string& volume);
  /// The task is over and done with, or its volume is gone. Suspends.
  void forget(const std::string& volume);

  /// Of another node's task: answers a job_request. Suspends. errors  as NodeJobs::attend
  Outcome<RebalanceProgress> serve_job(const nlohmann::json& args);
  std::optional<RebalanceTask> find_job(const std::string& volume) const {
    return jobs_.find(volume);
  }

  /// Keeps processes of tasks running, and tasks up to date, until close(). Suspends.
  void supervise();
  /// Ends the shares of this node; other processes run on. Suspends.
  void close();

 private:
  struct Entry {
    RebalanceTask task;
    std::unique_ptr<RebalanceProcess> process;  // for the whole volume
    std::map<Gfid, Nanos> silent_since;         // of nodes with shares
  };

  std::string state_file(const std::string& volume) const;
  void save(const std::string& volume, const RebalanceTask& task);
  RebalanceProcess& process_of(const std::string& volume);
  void end_processes(const std::string& volume);
  void end_orphaned_jobs();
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
  bool is_closing_ = false;
  Condition woken_;
};

}  // namespace ashlar::glusterd
