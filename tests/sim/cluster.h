#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/graph.h"
#include "core/sync.h"
#include "protocol/recovery/dead_brick.h"
#include "rpc/transport/sim.h"
#include "tests/sim/brick_directory.h"
#include "tests/sim/change_filter.h"
#include "tests/sim/delegation_audit.h"
#include "tests/sim/disk.h"
#include "tests/sim/file_system.h"
#include "tests/sim/journal_check.h"
#include "tests/sim/lock_model.h"
#include "tests/sim/process.h"
#include "tests/sim/progress.h"
#include "tests/sim/rot.h"
#include "tests/sim/selection.h"
#include "tests/sim/streams.h"
#include "tests/sim/thin_arbiter.h"
#include "tests/sim/trace.h"
#include "tests/sim/volume.h"
#include "tests/sim/witnesses.h"

namespace ashlar::sim {

struct NameChange;

class Tap;

/// The bricks of a volume, its clients, its self-heal daemon and the processes that migrate its
/// files, all on one simulated lane and network.
class Cluster {
 public:
  static constexpr std::size_t clients = 2;
  using Processes = std::vector<std::shared_ptr<Process>>;

  Cluster(SimLane& lane, const Shape& shape, Streams& streams, Selection& selection, Trace& trace,
          XlatorLoader& loader);

  bool can_run() const { return bricks_.front()->directory.exists(); }
  /// Suspends, as do all that start and kill. False, and noted in the trace, when a graph fails.
  bool start();
  void stop();

  const Shape& shape() const { return volume_.shape(); }
  const Volume& volume() const { return volume_; }
  SimLane& lane() const { return lane_; }
  Streams& streams() const { return streams_; }
  Selection& selection() const { return selection_; }
  Trace& trace() const { return trace_; }
  const std::string& path(std::size_t brick) const { return bricks_[brick]->directory.path(); }
  static std::string host(std::size_t brick) { return Volume::host(brick); }

  /// As kill -9, except that storage/posix finishes the fops that it has begun.
  void kill_brick(std::size_t brick);
  /// Does what glusterd does when the process of a brick has ended.
  void complete_stop(std::size_t brick);
  /// No further system call of the brick changes its disk, and it sends no further reply.
  /// kill_brick() must follow. Does not suspend.
  void halt_brick(std::size_t brick);
  /// Whether the brick has started, and is neither halted nor being killed.
  bool is_serving(std::size_t brick) const { return bricks_[brick]->is_serving; }
  void start_brick(std::size_t brick);
  /// Kills the brick and discards what it has not made durable. Only for kinds with disk faults.
  void cut_power(std::size_t brick);
  /// Stops the brick cleanly, as SIGTERM does.
  void stop_brick(std::size_t brick);
  /// The server of a brick that is not running unmounts its disk cleanly, and boots.
  void reboot(std::size_t brick);
  /// Gives a brick that is not running an empty disk, and prepares its heal as replace-brick does.
  Result<Void> replace_disk(std::size_t brick);
  /// Removes everything in the directory of a brick that is not running, and prepares no heal. The
  /// root keeps its xattrs, or else gets only the volume's ID.
  void empty_disk(std::size_t brick, bool keeps_root);
  /// Only for kinds with disk faults.
  FileSystem& file_system(std::size_t brick) { return *bricks_[brick]->file_system; }
  /// Whether the brick has lost power and self-heal has not yet compared it with its peers. Suspends.
  bool is_unverified(std::size_t brick);
  DiskFaults& disk(std::size_t brick) { return bricks_[brick]->disk; }
  bool has_waiting_requests() const {
    return std::ranges::any_of(bricks_, [](const auto& brick) { return brick->disk.waiting > 0; });
  }
  /// A new disk takes the place of the brick's. Its group heals it from then on. False: that cannot
  /// be now.
  bool renew_brick(std::size_t brick);
  /// Calls `use` unless the brick is down. The brick is not killed meanwhile.
  void with_running_brick(std::size_t brick, const std::function<void(Graph&)>& use);
  std::size_t locks(std::size_t brick) const;
  /// Files and directories that clients have open there.
  std::size_t open_fds(std::size_t brick) const;

  /// Null unless the layout has one.
  ThinArbiterHost* thin_arbiter() const { return thin_arbiter_.get(); }

  /// Null unless the bricks follow the rules of the lead.
  Witnesses* witnesses() const { return witnesses_.get(); }

  std::shared_ptr<Process> client(std::size_t number) const { return clients_[number]; }
  /// As kill -9. A client or the self-heal daemon is started again.
  void crash(Process& process);
  /// Replaces a client or the self-heal daemon after kill().
  void restart(Process& process);
  /// Null on a volume without redundancy.
  std::shared_ptr<Process> daemon() const { return daemon_; }

  // These change the volume, and return when the clients have its new volfile.
  /// The volume gets one more group.
  void add_group();
  /// The group gets no new files from now on.
  void let_leave(std::size_t group);
  void let_stay();
  /// Removes the leaving group, and stops its bricks.
  void remove_leaving();

  void end(const Processes& processes);

  void set_policy(classes::Policy policy) { volume_.policy = std::move(policy); }
  /// Begins to move files. Ended by its caller.
  std::shared_ptr<Process> start_mover(Volume::User user, const std::string& task);
  /// Returns a new id for start_mover(). Processes with the same id share a checkpoint, and wait
  /// for subvolumes that are down. Those with an empty one do neither.
  std::string new_task();
  /// A process for the volume check. Ended by its caller.
  std::shared_ptr<Process> start_checker() { return start_process("check", Volume::User::checker); }
  /// From now on it changes nothing any more, anywhere. Does not suspend.
  void kill(Process& process);

  /// The name that the process's connections to the brick have, see SimNetwork::connect.
  static std::string link(const Process& process, std::size_t brick) {
    return host(brick) + "@" + process.name;
  }
  static std::string link_to_partner(std::size_t brick) {
    return host(brick ^ 1U) + "@" + host(brick);
  }
  static std::string link_to_thin_arbiter(const Process& process) {
    return std::string(ThinArbiterHost::host) + "@" + process.name;
  }
  /// From now on nothing passes there. `is_silent`: nobody is told.
  void part(const std::string& link, bool is_silent);
  void reunite(const std::string& link);
  /// The ways in which a brick fails without closing its connections.
  enum class Lag : std::uint8_t { frozen, hung, silent };
  static constexpr std::size_t kinds_of_lag = 3;
  void begin_lag(std::size_t brick, Lag kind);
  void end_lag(std::size_t brick, Lag kind);

  SimNetwork network;
  Progress progress;
  JournalCheck journal;
  LockModel lock_model;
  Rot rot;
  /// Is called before a process sends a change to a brick. It must not suspend.
  std::function<void(Process&, std::size_t brick)> on_change;
  /// As on_change, but it may hold the request back. It also sees the locks that change a counter,
  /// and does not see the xattrops that only read one.
  std::function<void(Process&, std::size_t brick, std::string_view fop)> before_change;
  /// Is called before a process sends a MKDIR or a RENAME, and may hold the request back.
  std::function<void(const NameChange&)> before_name_change;
  /// Is called when a brick has carried out an UNLINK or a RENAME. It must not suspend.
  std::function<void(const NameChange&)> after_removal;
  bool are_clients_apart = false;  ///< Each client misses another brick of each group.
  bool keeps_brick_unverified = false;
  bool are_renames_split = false;  ///< See Faults::split_renames().
  /// A process has lost its locks, and pauses before it copies this directory to a brick.
  std::optional<Gfid> paused_directory;
  /// A fault has occurred since heal last finished, so a brick may lack a change.
  bool may_be_behind = false;
  std::size_t fault_phases = 0;  ///< That have begun.
  /// A link was cut silently, so a brick may keep the locks of a client that cannot release them.
  bool had_silent_cut = false;
  bool is_calm = false;             ///< Nothing fails, so applications must hear of no failure.
  bool are_recalls_prompt = false;  ///< No brick lags either, so no recall may time out.
  bool is_delayed = false;          ///< Calls may take long, see Delays.
  Nanos call_time_max = never;      ///< For each call of an application.
  /// Only redundant disks fail, and all bricks are reachable, so reads must succeed.
  bool must_serve_reads = false;
  /// One of those disks is the first of two replicas, without which no write succeeds.
  bool may_refuse_writes = false;
  /// How many entries the recycle bin must have, by the end of their names.
  std::map<std::string, std::size_t> deletions;
  /// Files with a change of data that has failed.
  std::set<Gfid> interrupted_files;

 private:
  struct Brick {
    StopOutcome last_stop = StopOutcome::unproven;  ///< What glusterd remembers.
    BrickDirectory directory;
    DiskFaults disk;
    std::unique_ptr<FileSystem> file_system;
    std::unique_ptr<DelegationLedger> ledger;
    std::size_t boot = 0;
    std::unique_ptr<Graph> graph;
    bool is_serving = false;
    std::optional<ChangeFilter> halt;
    Mutex changing;
  };

  void audit(Brick& brick);
  void audit_cached_name(const Xlator& cache, const Gfid& directory);
  std::vector<std::string> outgoing_links(std::size_t brick) const;
  void disconnect(std::size_t brick);
  void stop_graph(std::size_t brick);
  void begin_boot(Brick& brick);
  void as_glusterd(std::size_t brick, const std::function<void(const DeadBrick&)>& action);
  void set_volume_id(std::size_t brick);
  void claim_directory(std::size_t brick);
  void prepare_disk(std::size_t brick, unsigned root_mode);
  Result<Void> blame_new_brick(std::size_t brick);
  void start_new_bricks(std::size_t first, unsigned root_mode);
  GraphSpec brick_spec(std::size_t brick) const;
  GraphSpec process_spec(const Process& process) const;
  std::shared_ptr<Process> start_process(const std::string& name, Volume::User user,
                                         const std::string& task = {});
  void connect(Tap& tap);
  void announce();

  SimLane& lane_;
  Streams& streams_;
  Selection& selection_;
  Trace& trace_;
  XlatorLoader& loader_;
  Volume volume_;
  const ServedXattrForm xattr_form_;  ///< Also applies to the simulator's own access to bricks.
  std::vector<std::unique_ptr<Brick>> bricks_;
  std::unique_ptr<ThinArbiterHost> thin_arbiter_;
  std::unique_ptr<Witnesses> witnesses_;
  std::map<std::string, Process*> processes_;  ///< By name; only those that run may be used.
  std::set<std::string> killed_;               ///< These processes must never connect again.
  Processes clients_;
  std::shared_ptr<Process> daemon_;
  Mutex renewing_;
  std::uint64_t tasks_ = 0;
  Mutex booting_;  ///< A brick reads its boot ID from the lane, which all bricks share.
};

}  // namespace ashlar::sim
