// Bricks: keeps the brick processes of this node in line with the configuration, and sends remote
// brick operations to other nodes. A node that is unreachable catches up by itself when it receives
// the new configuration. See docs/internals/glusterd.md.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "glusterd/pool/pool.h"
#include "glusterd/services/brick_process.h"
#include "glusterd/services/copy_reader.h"
#include "glusterd/services/network/own_names.h"
#include "glusterd/services/portmap.h"
#include "glusterd/services/process_supervisor.h"
#include "glusterd/services/recovery/exit_watch.h"
#include "glusterd/store/cluster.h"

namespace ashlar::glusterd {

/// The actions of a remote brick operation. The strings are sent to peers and must not change.
namespace brick_action {
/// These run Bricks::check_start_local, start_local, stop_local, is_online and ask on the peer.
inline constexpr const char* check = "check";
inline constexpr const char* start = "start";
inline constexpr const char* stop = "stop";
inline constexpr const char* is_online = "online";
inline constexpr const char* ask = "ask";
/// Prepares and claims the directories of new bricks, and returns their properties.
inline constexpr const char* claim = "take";
/// Confirm or roll back an earlier claim.
inline constexpr const char* keep = "keep";
inline constexpr const char* undo = "undo";
/// Sets the dirty xattr on the roots of new replicas.
inline constexpr const char* set_dirty = "dirty";
/// Makes the bricks blame new replicas. The arguments are `counters` and `is_granular`.
inline constexpr const char* blame = "blame";
/// Reports whether the first brick's directory has a volume id.
inline constexpr const char* has_volume_id = "marked";
/// Reports whether any of the bricks has shards.
inline constexpr const char* has_shards = "sharded";
/// Reports for each brick whether its directory is on dm-crypt.
inline constexpr const char* examine_encryption = "encrypted";
/// Runs Bricks::read_copy for the first brick, with the argument `read`.
inline constexpr const char* read_copy = "read-copy";
/// Runs Rebalances::reset_result with the argument `cause`.
inline constexpr const char* reset_rebalance = "reset-rebalance";
}  // namespace brick_action

/// Commands and follow() add and remove the bricks. supervise() restarts those that
/// cluster.brick-restart covers, and retries the failed starts of keep_starting().
class Bricks : public ProcessSupervisor {
 public:
  /// The arguments must outlive this object.
  Bricks(Lane& lane, const Settings& settings, Cluster& cluster, Portmap& portmap, Pool& pool,
         OwnNames& own_names)
      : ProcessSupervisor(lane),
        settings_(settings),
        cluster_(cluster),
        portmap_(portmap),
        pool_(pool),
        own_names_(own_names) {
    portmap_.set_kept_ports([this] { return kept_ports(); });
  }

  /// Sets the function that is consulted before a brick starts. If it returns false, its owner is
  /// responsible for starting the brick later. It must not suspend.
  void set_gate(std::function<bool(const Volume&)> gate) { gate_ = std::move(gate); }

  /// Starts the volume's bricks that are not running, on all connected nodes. Suspends.
  /// force   log and skip bricks that cannot be started
  /// errors  a brick's directory is unusable or its process failed; the message names the brick
  Outcome<Void> start(const Volume& volume, bool force) {
    return start(volume, volume.bricks, force);
  }
  /// The same for only `bricks`, which belong to the volume.
  Outcome<Void> start(const Volume& volume, const std::vector<Brick>& bricks, bool force);
  /// Runs only the checks of start().
  Outcome<Void> check_start(const Volume& volume, bool force);
  Outcome<Void> check_start_local(const Volume& volume, bool force);
  /// Stops the volume's bricks on all connected nodes. Suspends.
  void stop(const Volume& volume) { stop(volume, volume.bricks); }
  /// Stops only `bricks`, which belong or belonged to the volume. Suspends.
  void stop(const Volume& volume, const std::vector<Brick>& bricks);
  /// start() and stop() for those of `bricks` that are on this node.
  Outcome<Void> start_local(const Volume& volume, const std::vector<Brick>& bricks, bool force);
  void stop_local(const Volume& volume, const std::vector<Brick>& bricks);
  /// As start_local(), for a start that no administrator awaits. supervise() retries a brick that
  /// fails, because its disk may be mounted later. Suspends.
  void keep_starting(const Volume& volume, const std::vector<Brick>& bricks);
  /// Calls ServiceProcess::set_paused for the volume's local bricks. Suspends.
  void set_paused(const Volume& volume, bool is_paused);
  /// Stops the local ones of `bricks` that should not run according to the configuration at the
  /// time when the lock is acquired. Suspends.
  void stop_unwanted(const Volume& volume, std::vector<Brick> bricks);
  /// Stops a local brick until follow() or start() finds that it should run. Suspends.
  void interrupt(const Volume& volume, const Brick& brick);
  /// Checks the brick's directory and starts its process, on the port that the brick keeps if that
  /// is free. The caller supervises it. Suspends.
  Outcome<Void> launch(BrickProcess& process, const Volume& volume, const Brick& brick, bool force);
  /// Reacts to a change that the pool committed for these volumes: starts new local bricks and
  /// stops those that should no longer run. supervise() retries failed starts. Suspends.
  void follow(const std::vector<std::string>& volumes);
  /// Records the roles of the local bricks of these volumes. Once an emptied brick or a surplus
  /// replica has left its volume, it runs until its clients have switched to the new graph, for a
  /// limited time.
  void record_leaving(const std::vector<std::string>& volumes);
  /// At glusterd's startup: adopts or starts the bricks of started volumes, and stops those of
  /// other volumes. Suspends.
  void bring_up();
  /// Handles the portmap sign-in of a local brick: adopts the brick, or stops it if its volume is
  /// not started. This covers a brick that was still starting when the previous glusterd was
  /// killed. Suspends.
  void on_sign_in(const std::string& volume, const Brick& brick);

  /// Suspends if the brick is on another node.
  bool is_online(const std::string& volume, const Brick& brick);
  /// The brick's process, or nullptr when it was never started here.
  std::shared_ptr<BrickProcess> find(const std::string& volume, const Brick& brick);
  RestartFacts restart_facts(const Volume& volume, const Brick& brick) const;
  bool is_local(const Brick& brick) const { return brick.node == cluster_.state().node; }
  bool is_in_maintenance(const Brick& brick) const {
    return cluster_.state().settings.of_node(brick.node).is_in_maintenance;
  }
  /// Empty if the brick is local, or if its node has left the pool.
  std::optional<Pool::Node> peer_of(const Brick& brick) const { return pool_.find(brick.node); }
  /// Runs CopyReader::read for the brick's directory, on its node. Suspends.
  nlohmann::json read_copy(const Brick& brick, const nlohmann::json& args);
  void close() override;

  /// Sends the remote brick operation `action` to each connected peer that hosts any of `bricks`,
  /// and returns the replies. Disconnected peers are skipped. See serve_remote_brick_op().
  /// Suspends.
  /// errors  the first failure, with the peer's name
  Outcome<std::vector<nlohmann::json>> run_on_peers(const char* action, const Volume& volume,
                                                    const std::vector<Brick>& bricks,
                                                    const nlohmann::json& more = {});

  /// The volume's bricks on this node and on connected peers. A non-empty `name` selects one brick.
  std::vector<Brick> reachable_bricks(const Volume& volume, std::string_view name = {}) const;
  /// The volume's bricks on this node. A non-empty `name` selects one brick.
  std::vector<Brick> local_bricks(const Volume& volume, std::string_view name = {}) const;
  /// Sends the request to all `bricks` in parallel; see ServiceProcess::ask. Suspends.
  std::vector<Result<nlohmann::json>> ask(const Volume& volume, const std::vector<Brick>& bricks,
                                          msg::BrickOpProc procedure,
                                          const nlohmann::json& question);

  struct Facts {
    bool is_online = false;
    std::uint16_t port = 0;
    std::uint16_t rdma_port = 0;
    pid_t pid = -1;
  };
  /// Suspends.
  Facts facts_of(const std::string& volume, const Brick& brick);

 private:
  /// "VOLUME HOST:/path"
  static std::string key_of(const std::string& volume, const Brick& brick) {
    return volume + " " + brick_name(brick);
  }
  ProcessSpecs wanted() override;
  void after_start(Entry& entry) override { exits_.watch(entry.process); }
  void on_process_down() override;
  ProcessSpec spec_of(const Volume& volume, const Brick& brick, bool force = false);
  bool should_restart(const Volume& volume, const Brick& brick) const;
  Result<nlohmann::json> ask_one(const Volume& volume, const Brick& brick,
                                 msg::BrickOpProc procedure, const nlohmann::json& question);
  nlohmann::json read_local_copy(const std::string& path, const nlohmann::json& args);
  void watch_earlier_processes();
  void follow_one(const std::string& name);
  void await_graph_switches(const Volume& volume, const std::vector<Brick>& bricks);
  void end(const Volume& volume, const std::vector<Brick>& bricks);
  Outcome<Void> check_is_restored(const Volume& volume, const Brick& brick) const;
  Outcome<Void> start_one(const Volume& volume, const Brick& brick, bool force);
  Entry& entry_of(const Volume& volume, const Brick& brick) {
    return ProcessSupervisor::entry_of(key_of(volume.name, brick), spec_of(volume, brick));
  }
  std::vector<std::uint16_t> kept_ports() const;
  void assign_port(const Volume& volume, const Brick& brick);
  Result<PortLease> lease_main_port(const Volume& volume, const Brick& brick);
  Result<ListenPorts> choose_ports(const Volume& volume, const Brick& brick,
                                   std::vector<PortLease>& leases);

  const Settings& settings_;
  Cluster& cluster_;
  Portmap& portmap_;
  Pool& pool_;
  OwnNames& own_names_;
  CopyReader copy_reader_;
  ExitWatch exits_{lane_};
  std::function<bool(const Volume&)> gate_;
  std::set<std::string> held_;  // deliberately not running although their volume is started
  struct Role {
    bool is_decommissioned = false;
    std::vector<Brick> set;
  };
  std::map<std::string, Role> last_roles_;      // see record_leaving()
  std::map<std::string, PortLease> new_ports_;  // between assign_port() and the brick's start
};

}  // namespace ashlar::glusterd
