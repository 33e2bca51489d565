// This node's shares of rebalances. The node that has the task asks for each every second; nothing of them is on disk here.
#pragma once

#include <map>
#include <optional>

#include "glusterd/rebalance/process.h"
#include "glusterd/store/cluster.h"
#include "protocol/cli_protocol.h"

namespace ashlar::glusterd {

/// stop  after the files that move now      end  at once
enum class JobAction { work, stop, end };

/// What `coordinator`, which has the task, sends. The data of the reply is progress_json().
cli_protocol::Request job_request(const Volume& volume, const RebalanceTask& task,
                                  const Gfid& coordinator, JobAction action);

class NodeJobs {
 public:
  /// All of them outlive it.
  NodeJobs(Lane& lane, const Settings& settings, const Cluster& cluster)
      : lane_(lane), settings_(settings), cluster_(cluster) {}

  /// Carries out the arguments of a job_request. Suspends.
  /// errors  this node lacks the volume's last change · the process does not come up, or does not answer
  Outcome<RebalanceProgress> serve_request(const nlohmann::json& args);
  /// The share that is at work here, as if it were a task.
  std::optional<RebalanceTask> find(const std::string& volume) const;
  /// Ends the volume's process, also one that an earlier glusterd has left. Suspends.
  void end(const std::string& volume);
  /// Ends the process that an earlier glusterd may have left, unless it was asked for since. Suspends.
  void end_unknown(const std::string& volume);
  /// Ends those that nobody has asked for in half a minute. Suspends.
  void end_abandoned();
  /// Ends all. Suspends.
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
