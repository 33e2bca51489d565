// SnapshotProcesses: runs this node's bricks of each active snapshot, and a self-heal daemon for a
// snapshot while those bricks have something to heal.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>

#include "glusterd/services/bricks.h"

namespace ashlar::glusterd {

class SnapshotProcesses {
 public:
  /// The arguments must outlive this object.
  SnapshotProcesses(Lane& lane, const Settings& settings, Cluster& cluster, Bricks& bricks)
      : lane_(lane), settings_(settings), cluster_(cluster), bricks_(bricks) {}

  /// Starts, adopts and stops processes to match the configuration. A failed start is retried
  /// after a while. Suspends.
  void reconcile();
  /// Stops the processes of a snapshot that is no longer active. Suspends.
  void stop(const Snapshot& snapshot);
  /// Disconnects from all processes, which keep running. Suspends.
  void close();

  struct Status {
    std::shared_ptr<BrickProcess> process;  // null unless it is online
    std::string failure;                    // why its last start failed
    bool is_healing = false;
  };
  /// `brick` is the brick of the origin.
  Status status(const Snapshot& snapshot, const Brick& brick) const;

 private:
  struct ServedBrick {
    Brick brick;
    std::shared_ptr<BrickProcess> process;
    std::string failure = {};
    Nanos next_start = {};
    std::size_t place = 0;   // its index among the volume's bricks
    std::size_t copies = 0;  // how many bricks of its set have one
  };
  struct Served {
    Volume volume;
    std::string healer_name;
    std::map<std::string, ServedBrick> bricks;  // by path
    std::unique_ptr<ServiceProcess> healer;
    Nanos next_healer_start = {};
    bool is_healed = false;
    bool is_stopped = false;
  };

  Served& served_of(const Snapshot& snapshot);
  void start_brick(Served& served, ServedBrick& brick);
  void tend_healer(Served& served);
  static bool needs_healer(const Served& served, const ServedBrick& brick);
  static void stop_all(Served& served);

  Lane& lane_;
  const Settings& settings_;
  Cluster& cluster_;
  Bricks& bricks_;
  const Log log_{"management"};
  Mutex changing_;
  std::map<Gfid, Served> served_;
  bool is_closing_ = false;
};

}  // namespace ashlar::glusterd
