// Bricks and their processes: makes what runs on this node fit what the configuration wants, and has
// other nodes of the pool do what commands ask for. Nodes that cannot be reached do it by themselves
// when they hear of the change.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "glusterd/pool/pool.h"
#include "glusterd/services/brick_process.h"
#include "glusterd/services/portmap.h"
#include "glusterd/store/cluster.h"

namespace ashlar::glusterd {

class Bricks {
 public:
  /// All of them outlive it.
  Bricks(Lane& lane, const Settings& settings, Cluster& cluster, Portmap& portmap, Pool& pool)
      : lane_(lane), settings_(settings), cluster_(cluster), portmap_(portmap), pool_(pool) {}

  /// Asked before a brick starts; one that may not start is left to who said so. Does not suspend.
  void set_gate(std::function<bool(const Volume&)> gate) { gate_ = std::move(gate); }

  /// Starts the volume's bricks that do not run. Suspends.
  /// force   bricks that cannot be started are left out, and logged
  /// errors  the directory or the process of a brick, which is named
  Outcome<Void> start(const Volume& volume, bool force) {
    return start(volume, volume.bricks, force);
  }
  /// Those of `bricks`, which are the volume's.
  Outcome<Void> start(const Volume& volume, const std::vector<Brick>& bricks, bool force);
  /// The checks of start() alone.
  Outcome<Void> check_start(const Volume& volume, bool force);
  Outcome<Void> check_start_local(const Volume& volume, bool force);
  /// Ends the volume's bricks. Suspends.
  void stop(const Volume& volume) { stop(volume, volume.bricks); }
  /// Ends those of `bricks`, which are or were the volume's. Suspends.
  void stop(const Volume& volume, const std::vector<Brick>& bricks);
  /// start() and stop() for those of `bricks` that are on this node.
  Outcome<Void> start_local(const Volume& volume, const std::vector<Brick>& bricks, bool force);
  void stop_local(const Volume& volume, const std::vector<Brick>& bricks);
  /// stop_local() for those that the configuration does not want to run, once it is their turn. Suspends.
  void stop_unwanted(const Volume& volume, std::vector<Brick> bricks);
  /// The pool has changed these volumes: starts their bricks of this node that are new, ends those
  /// that are not wanted any more. What fails to start is tried again by supervise(). Suspends.
  void follow(const std::vector<std::string>& volumes);
  /// Suspends until close().
  void supervise();
  void close();
  /// After glusterd's start: takes up or starts the bricks of started volumes, and ends those of
  /// stopped ones. Suspends.
  void reconcile();
  /// A brick of this node has signed in: takes it up, or ends it when its volume is stopped. One
  /// that a killed glusterd has started comes up without anybody waiting for it. Suspends.
  void on_sign_in(const std::string& volume, const Brick& brick);
  /// Lets go of all bricks; they run on. Suspends.
  void disconnect();

  /// Suspends when the brick is elsewhere.
  bool is_online(const std::string& volume, const Brick& brick);
  /// The brick's process, or nullptr when it was never started here.
  BrickProcess* find(const std::string& volume, const Brick& brick);
  bool is_local(const Brick& brick) const { return brick.node == cluster_.state().node; }

  /// Has every other node that can be reached do something to those of `bricks` that are on it: see
  /// serve_remote_brick_op(). Gives their answers. Suspends.
  /// errors  the first refusal, with the node's name
  Outcome<std::vector<nlohmann::json>> run_on_peers(const char* action, const Volume& volume,
                                                    const std::vector<Brick>& bricks,
                                                    const nlohmann::json& more = {});

  /// The bricks of the volume on nodes that can be reached; that called `name` alone, unless it is
  /// empty.
  std::vector<Brick> reachable_bricks(const Volume& volume, std::string_view name = {}) const;
  /// The bricks of the volume on this node; that called `name` alone, unless it is empty.
  std::vector<Brick> local_bricks(const Volume& volume, std::string_view name = {}) const;
  /// Asks every one of `bricks` at the same time; see BrickProcess::ask. Suspends.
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
  struct Retry {
    Nanos at{};
    Nanos interval{};
  };
  using Key = std::pair<std::string, std::string>;  // volume, "HOST:/path"

  Result<nlohmann::json> ask_one(const Volume& volume, const Brick& brick,
                                 msg::BrickOpProc procedure, const nlohmann::json& question);
  void follow_one(const std::string& name);
  void end(const Volume& volume, const std::vector<Brick>& bricks);
  Outcome<Void> start_one(const Volume& volume, const Brick& brick, bool force);
  BrickProcess& process_of(const Volume& volume, const Brick& brick);
  Result<std::uint16_t> choose_port();
  Result<ListenPorts> choose_ports(VolumeTransport transport);

  Lane& lane_;
  const Settings& settings_;
  Cluster& cluster_;
  Portmap& portmap_;
  Pool& pool_;
  const Log log_{"management"};
  std::function<bool(const Volume&)> gate_;
  Mutex changing_;
  std::map<Key, std::unique_ptr<BrickProcess>> processes_;
  std::map<Key, Retry> failed_;  // to start, when nobody waited for it
  std::set<Key> held_;           // ended by a command while their volume goes on
  bool is_closing_ = false;
  Condition woken_;
  std::vector<std::uint16_t> given_ports_;  // to bricks that have not signed in yet
};

}  // namespace ashlar::glusterd
