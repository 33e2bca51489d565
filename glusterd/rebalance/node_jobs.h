// NodeJobs: this node's jobs in rebalance tasks. A job migrates the files that are stored on one
// node. The task's coordinator polls each job every second; the node that runs a job keeps no state
// of it on disk.
#pragma once

#include <map>
#include <optional>

#include "glusterd/rebalance/process.h"
#include "glusterd/store/cluster.h"
#include "protocol/cli_protocol.h"

namespace ashlar::glusterd {

/// work  start or continue the job
/// stop  stop after the migrations in progress
/// end   stop at once
enum class JobAction { work, stop, end };

/// Builds the request that the coordinator sends to each node. The reply's data is progress_json().
cli_protocol::Request job_request(const Volume& volume, const RebalanceTask& task,
                                  const Gfid& coordinator, JobAction action);

class NodeJobs {
 public:
  /// The arguments must outlive this object.
  NodeJobs(Lane& lane, const Settings& settings, const Cluster& cluster)
      : lane_(lane), settings_(settings), cluster_(cluster) {}

  /// Executes the arguments of a job_request(). Suspends.
  /// errors  this node lacks the volume's latest change · the process does not start or respond
  Outcome<RebalanceProgress> serve_request(const nlohmann::json& args);
  /// Returns this node's running job for the volume, in the form of a task.
  std::optional<RebalanceTask> find(const std::string& volume) const;
  /// Stops the volume's process, even if an earlier glusterd started it. Suspends.
  void end(const std::string& volume);
  /// Stops a process that an earlier glusterd left, unless a job has been requested since.
  /// Suspends.
  void end_unknown(const std::string& volume);
  /// Stops the jobs that no coordinator has polled for 30 seconds. Suspends.
  void end_abandoned();
  /// Stops all jobs. Suspends.
  void close();

 private:
  struct Job {
    std::unique_ptr<RebalanceProcess> process;
    Nanos asked_at{};
  };

  Outcome<Void> begin(const RebalanceSpec& spec, std::uint64_t version);
  void drop(const std::string& volume);

  Lane& lane_;
  const Settings& settings_;
  const Cluster& cluster_;
  Mutex changing_;
  std::map<std::string, Job> jobs_;
  bool is_closed_ = false;
};

}  // namespace ashlar::glusterd
