// The process that moves the files of a volume on this node. There is one at most.
#pragma once

#include "glusterd/rebalance/task.h"
#include "glusterd/services/service_process.h"
#include "glusterd/settings.h"

namespace ashlar::glusterd {

struct RebalanceSpec {
  /// The first share is that of the node that has the task.
  enum class Part { whole, coordinator_job, peer_job };

  std::string volume;
  Gfid node;
  Gfid task;
  RebalanceCommand command = RebalanceCommand::none;
  Part part = Part::whole;
};

/// source  `spec/glusterd.md` §14
std::vector<std::string> rebalance_command_line(const Settings& settings,
                                                const ServiceNames& service,
                                                const RebalanceSpec& spec,
                                                std::uint32_t commit_hash);

/// All of its functions suspend; one caller at a time.
class RebalanceProcess {
 public:
  /// `lane` and `settings` outlive it.
  RebalanceProcess(Lane& lane, const Settings& settings, RebalanceSpec spec);

  const RebalanceSpec& spec() const { return spec_; }
  /// As it was heard last, with what processes did that died before.
  const RebalanceProgress& progress() const { return progress_; }

  /// Ends the process that the volume may have, and runs this one. errors  it does not come up
  Result<Void> start();
  /// Takes up a process that runs, or starts one in the place of one that died.
  void ensure_running();
  /// Asks how it stands; with `stops`, to end after the files that move now. False: no answer.
  bool ask(bool stops = false);
  void end() { process_.stop(); }
  /// It runs on.
  void disconnect() { process_.disconnect(); }

 private:
  Result<Void> run();

  Lane& lane_;
  const Settings& settings_;
  const RebalanceSpec spec_;
  const Log log_{"management"};
  ServiceProcess process_;
  RebalanceProgress progress_;
  RebalanceCounts earlier_counts_;
  Nanos started_at_{};
};

}  // namespace ashlar::glusterd
