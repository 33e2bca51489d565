// Rack: the servers of a simulated cluster, and what happens to them as a whole.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <set>

#include "tests/sim/cluster.h"

namespace ashlar::sim {

/// Server N has brick N of each set. Functions that start, stop or wait for something suspend.
class Rack {
 public:
  using Servers = std::set<std::size_t>;
  using Snapshots = std::map<std::size_t, TreeImage>;  ///< By brick.
  /// What fails on a full disk.
  enum class Shortage : std::uint8_t {
    growth,      ///< Calls that add a name, an xattr or data, as on XFS.
    data,        ///< Every write, as on a copy-on-write file system with room for metadata.
    everything,  ///< Both, and overwrites of xattrs too.
  };

  explicit Rack(Cluster& cluster) : cluster_(cluster), random_(cluster.streams().faults.fork()) {}

  Servers running() const;

  /// Commits the journals now, and some of them again within one of the next operations.
  void commit_journals(const Servers& servers);
  /// Commits the journals now, and not again before the next sync.
  void commit_journals_once(const Servers& servers);
  /// Does so for the running bricks of one set.
  void commit_journals_of_a_set();
  void cut_power(const Servers& servers);
  void stop_bricks(const Servers& servers);
  void kill_bricks(const Servers& servers);
  /// Unmounts the disks cleanly and boots. The bricks must not be running.
  void reboot(const Servers& servers);
  void start_bricks(const Servers& servers);
  /// Returns when each running brick has synced its file system, and has had time to record that.
  void await_checkpoints();
  /// Lets the next checkpoint fail although no data is lost, and returns when it has.
  void fail_checkpoints(const Servers& servers);

  /// The objects that have a name on the disks, other than as anonymous inodes.
  std::set<Gfid> named_objects(const Servers& servers) const;

  Snapshots take_snapshots(const Servers& servers);
  void revert(const Servers& servers, const Snapshots& snapshots);
  void replace_disks(const Servers& servers);
  /// Gives the bricks empty directories that have the ID of the volume, and tells nobody.
  void empty_disks(const Servers& servers);
  void fill_disks(const Servers& servers, Shortage shortage);
  void make_room();

  /// Sets how far all clocks are from the true time.
  void set_clock_error(std::chrono::seconds error);
  bool has_wrong_clocks() const { return clock_error_.count() != 0; }

  /// Kills the clients and the self-heal daemon. Does not suspend.
  void kill_processes();
  /// These start the processes that were killed.
  void start_clients();
  void start_daemon();

 private:
  std::vector<std::size_t> bricks_of(const Servers& servers) const;
  /// Traces the event, and calls `action` for all bricks of the servers at once.
  void on_bricks(const Servers& servers, std::string_view event,
                 const std::function<void(std::size_t brick)>& action);

  Cluster& cluster_;
  RandomStream random_;
  std::list<ChangeFilter> full_disks_;
  std::chrono::seconds clock_error_{0};
};

}  // namespace ashlar::sim
