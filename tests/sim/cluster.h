#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/graph.h"
#include "core/sync.h"
#include "rpc/transport/sim.h"
#include "tests/sim/brick_directory.h"
#include "tests/sim/delegation_audit.h"
#include "tests/sim/disk.h"
#include "tests/sim/file_system.h"
#include "tests/sim/journal_check.h"
#include "tests/sim/progress.h"
#include "tests/sim/streams.h"
#include "tests/sim/trace.h"
#include "tests/sim/volume.h"

namespace ashlar::sim {

/// A process that uses the volume. Its fops fail once it is killed; whoever uses it lets go of its
/// fds soon then.
struct Process {
  std::string name;
  std::unique_ptr<Graph> graph;
  std::vector<std::size_t> bricks;  ///< That it knows of.
  bool is_up = false;               ///< It has reached the volume once.
  bool is_killed = false;
  std::size_t users = 0;
  Condition idle;
};

/// Keeps a process's graph from being torn down.
class Using {
 public:
  explicit Using(std::shared_ptr<Process> process) : process_(std::move(process)) {
    ++process_->users;
  }
  ~Using() {
    if (--process_->users == 0) process_->idle.notify_all();
  }
  Using(const Using&) = delete;
  Using& operator=(const Using&) = delete;
  Process& operator*() const { return *process_; }
  Process* operator->() const { return process_.get(); }

 private:
  std::shared_ptr<Process> process_;
};

/// The bricks of a volume (protocol/server, index, locks, posix on real directories), its clients,
/// its self-heal daemon and who moves its files: one process each, all on one simulated lane and
/// network.
class Cluster {
 public:
  static constexpr std::size_t clients = 2;
  using Processes = std::vector<std::shared_ptr<Process>>;

  Cluster(SimLane& lane, const Shape& shape, Streams& streams, Trace& trace, XlatorLoader& loader);

  bool can_run() const { return bricks_.front()->directory.exists(); }
  /// Suspends, as do all that start and kill. False, and noted in the trace, when a graph fails.
  bool start();
  void stop();

  const Shape& shape() const { return volume_.shape(); }
  const Volume& volume() const { return volume_; }
  SimLane& lane() const { return lane_; }
  Streams& streams() const { return streams_; }
  Trace& trace() const { return trace_; }
  const std::string& path(std::size_t brick) const { return bricks_[brick]->directory.path(); }
  static std::string host(std::size_t brick) { return Volume::host(brick); }

  /// As kill -9: from this moment on it changes nothing on its disk.
  void kill_brick(std::size_t brick);
  void start_brick(std::size_t brick);
  /// Kills the brick and discards what it has not made durable. Only for kinds with disk faults.
  void cut_power(std::size_t brick);
  /// Only for kinds with disk faults.
  FileSystem& file_system(std::size_t brick) { return *bricks_[brick]->file_system; }
  /// Whether the brick has lost power and self-heal has not yet compared it with its peers. Suspends.
  bool is_unverified(std::size_t brick);
  DiskFaults& disk(std::size_t brick) { return bricks_[brick]->disk; }
  /// A new disk takes the place of the brick's. Its group heals it from then on. False: that cannot
  /// be now.
  bool renew_brick(std::size_t brick);
  /// Calls `use` unless the brick is down. The brick is not killed meanwhile.
  void with_running_brick(std::size_t brick, const std::function<void(Graph&)>& use);
  std::size_t locks(std::size_t brick) const;
  /// Files and directories that clients have open there.
  std::size_t open_fds(std::size_t brick) const;

  std::shared_ptr<Process> client(std::size_t number) const { return clients_[number]; }
  bool may_kill_clients() const { return volume_.may_kill_clients(); }
  /// As kill -9, and another one is started.
  void replace_client(std::size_t number);
  bool has_lost_client() const { return has_lost_client_; }
  void replace_daemon();

  /// The volume gets one more group, whose bricks run when this returns. Clients and daemon know of
  /// it after renew().
  void add_group();
  /// No new names come to the last group, or one before it, from now on.
  void let_leave(std::size_t group);
  void let_stay();
  /// It has left; clients and daemon know after renew().
  void remove_leaving() { volume_.remove_leaving(); }
  /// Clients and daemon that know the volume as it is now take the place of the others, which are
  /// returned, to be ended.
  Processes renew();
  void end(const Processes& processes);

  void set_policy(classes::Policy policy) { volume_.policy = std::move(policy); }
  /// Begins to move files. Ended by its caller.
  std::shared_ptr<Process> start_mover(Volume::User user = Volume::User::mover);
  /// A process for the volume check. Ended by its caller.
  std::shared_ptr<Process> start_checker() { return start_process("check", Volume::User::checker); }
  /// From now on it changes nothing any more, anywhere. Does not suspend.
  void kill(Process& process);

  /// The name that the client's connections to the brick have, see SimNetwork::connect.
  std::string link(std::size_t number, std::size_t brick) const;
  /// From now on nothing passes there. `is_silent`: nobody is told.
  void part(const std::string& link, bool is_silent);
  void reunite(const std::string& link);

  SimNetwork network;
  Progress progress;
  JournalCheck journal;
  /// A link was cut silently, so a brick may keep the locks of a client that cannot release them.
  bool had_silent_cut = false;
  bool is_calm = false;  ///< Nothing fails, so applications must hear of no failure.
  /// Only redundant disks fail, and all bricks are reachable, so reads must succeed.
  bool must_serve_reads = false;
  /// How many entries the recycle bin must have, by the end of their names.
  std::map<std::string, std::size_t> deletions;

 private:
  struct Brick {
    BrickDirectory directory;
    DiskFaults disk;
    std::unique_ptr<FileSystem> file_system;
    std::unique_ptr<DelegationLedger> ledger;
    std::size_t boot = 0;
    std::unique_ptr<Graph> graph;
    Mutex changing;
  };

  void audit(Brick& brick);
  void stop_graph(std::size_t brick);
  void start_new_bricks(std::size_t first, unsigned root_mode);
  std::unique_ptr<Graph> start_graph(const GraphSpec& spec, bool* is_up = nullptr);
  std::shared_ptr<Process> start_process(const std::string& name, Volume::User user);
  void end(Process& process);
  void tell_options();

  SimLane& lane_;
  Streams& streams_;
  Trace& trace_;
  XlatorLoader& loader_;
  Volume volume_;
  std::vector<std::unique_ptr<Brick>> bricks_;
  Processes clients_;
  std::shared_ptr<Process> daemon_;
  Mutex renewing_;
  Mutex booting_;  ///< A brick reads its boot ID from the lane, which all bricks share.
  std::size_t processes_ = 0;
  bool has_lost_client_ = false;
};

}  // namespace ashlar::sim
