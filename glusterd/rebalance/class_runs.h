// ClassRuns: the runs that move files to their storage classes. The node of a volume's first brick
// starts them, on command or on schedule. A run is one rebalance process, but it is not a task of
// the volume: it gives way to other commands. See docs/internals/storage-classes.md.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "glusterd/rebalance/process.h"
#include "glusterd/services/component.h"
#include "glusterd/store/cluster.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::glusterd {

/// The last run of a volume and its schedule, as stored in class_run.info.
struct ClassRun {
  RebalanceTask task;             ///< Its `op` is `none` before the first run.
  std::uint64_t failed_runs = 0;  ///< In a row, without dry runs.
  /// When the present cluster.class-interval began, in seconds since 1970; 0 if no run is owed.
  std::int64_t interval_began_s = 0;

  bool is_dry() const { return task.command == RebalanceCommand::class_dry_run; }
};

/// The public functions suspend, except find().
class ClassRuns : public Component {
 public:
  /// The references must outlive this object.
  ClassRuns(Lane& lane, const Settings& settings, const Cluster& cluster, FileOps& ops,
            std::function<bool(const std::string& volume)> is_rebalancing)
      : lane_(lane),
        settings_(settings),
        cluster_(cluster),
        ops_(ops),
        is_rebalancing_(std::move(is_rebalancing)) {}

  /// Returns nothing unless the volume has had a run on this node.
  std::optional<ClassRun> find(const std::string& volume) const;

  /// Loads the stored runs. Call it before any other function.
  void load();
  /// errors  the volume is stopped or has one class · a run or a task is in progress · the process
  ///         does not start
  Outcome<Void> start(const std::string& volume, bool is_dry);
  /// Updates the progress of a run. While a snapshot of the volume is being taken, this also
  /// pauses the run, and waits a few seconds for the migrations in progress.
  void refresh(const std::string& volume);
  /// Stops a run. A migration that does not end within a few seconds is interrupted.
  void stop(const std::string& volume);
  /// Calls `change` while no run of the volume has a process. A run in progress then starts over.
  Outcome<Void> restart_around(const std::string& volume,
                               const std::function<Outcome<Void>()>& change);
  /// Gives one directory the layout of its class. Call it within restart_around().
  /// errors  the process has failed or takes too long
  Outcome<Void> lay_out(const std::string& volume, const Gfid& directory);

  /// Polls the runs, restarts their processes and starts those that are due, until close().
  void supervise() override;
  /// The processes keep running.
  void close() override;

 private:
  struct Entry {
    ClassRun run;
    std::unique_ptr<RebalanceProcess> process;
    bool is_held = false;  ///< By restart_around().
  };

  bool is_in_charge(const Volume& volume) const;
  Outcome<Void> check_may_run(const Volume& volume) const;
  std::string state_file(const std::string& volume) const;
  void save(const std::string& volume, const ClassRun& run);
  RebalanceSpec spec_for(const std::string& volume, RebalanceCommand command) const;
  RebalanceProcess& process_of(const std::string& volume, Entry& entry);
  Outcome<Void> begin(const std::string& volume, Entry& entry, bool is_dry);
  bool poll(const std::string& volume, Entry& entry);
  void end_process(const std::string& volume, Entry& entry);
  void finish(const std::string& volume, Entry& entry, RebalanceStatus status);
  void follow(const std::string& name);
  void follow_schedule(const Volume& volume, Entry& entry);

  Lane& lane_;
  const Settings& settings_;
  const Cluster& cluster_;
  FileOps& ops_;
  const std::function<bool(const std::string& volume)> is_rebalancing_;
  const Log log_{"management"};
  Mutex changing_;
  std::map<std::string, Entry> entries_;
};

}  // namespace ashlar::glusterd
