// RebalanceProcess: the process that migrates a volume's files. A node runs at most one per volume
// for a task, and one for a class run.
#pragma once

#include <functional>

#include "glusterd/rebalance/task.h"
#include "glusterd/services/restarts.h"
#include "glusterd/services/service_process.h"
#include "glusterd/settings.h"

namespace ashlar::glusterd {

struct RebalanceSpec {
  /// `whole` crawls the entire volume. The others are per-node jobs, on the coordinator or on a
  /// peer.
  enum class Part { whole, coordinator_job, peer_job };

  std::string volume;
  Gfid node;
  Gfid task;
  RebalanceCommand command = RebalanceCommand::none;
  Part part = Part::whole;
  Gfid directory = {};  ///< For RebalanceCommand::class_directory.

  bool is_for_classes() const {
    return command >= RebalanceCommand::class_run && command <= RebalanceCommand::class_directory;
  }
};

/// The command line of a rebalance process.
std::vector<std::string> rebalance_command_line(const Settings& settings,
                                                const ServiceNames& service,
                                                const RebalanceSpec& spec,
                                                std::uint32_t commit_hash);

/// Its operations suspend. Only one fiber may use it at a time.
class RebalanceProcess {
 public:
  /// `lane` and `settings` must outlive this object.
  RebalanceProcess(Lane& lane, const Settings& settings, RebalanceSpec spec);

  const RebalanceSpec& spec() const { return spec_; }
  /// The last reported progress, including the work of earlier processes that died.
  const RebalanceProgress& progress() const { return progress_; }

  /// Stops any rebalance process of the volume and starts a new one.
  /// errors  the process fails to start
  Result<Void> start();
  /// Adopts a running process, or restarts one that died.
  void ensure_running();
  /// Updates progress(). With `stops`, also asks the process to stop after the migrations in
  /// progress. Returns false if the process does not reply.
  bool ask(bool stops = false) { return send(stops ? "stop" : "status"); }
  /// As ask(), and also pauses or resumes the process. A pause waits a few seconds for the
  /// migrations in progress.
  bool set_paused(bool is_paused) { return send(is_paused ? "pause" : "resume"); }
  /// Starts a process for a short task, and ends it when it has finished, when `is_abandoned`
  /// returns true, or before the CLI would time out. progress() then has the result.
  /// errors  the process fails to start
  Result<Void> run_to_end(const std::function<bool()>& is_abandoned);
  void end() { process_.stop(); }
  /// Closes the connection and leaves the process running.
  void disconnect() { process_.disconnect(); }

 private:
  Result<Void> run();
  bool send(const char* op);

  Lane& lane_;
  const Settings& settings_;
  const RebalanceSpec spec_;
  const Log log_{"management"};
  ServiceProcess process_;
  RebalanceProgress progress_;
  RebalanceCounts earlier_counts_;
  Backoff backoff_;
};

}  // namespace ashlar::glusterd
