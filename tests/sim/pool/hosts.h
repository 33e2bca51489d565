// Hosts with a glusterd each, as far as it takes part in the pool's configuration: journal, files,
// replication. Time, disks and the wires between them are simulated.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/runtime/sim_lane.h"
#include "core/sync.h"
#include "glusterd/pool/consensus.h"
#include "glusterd/store/store.h"
#include "tests/sim/pool/disk.h"

namespace ashlar::pool_sim {

class Hosts;

/// One life of a glusterd, from its start to its death.
struct Process {
  Process(Lane& lane, Hosts& hosts, std::size_t host);

  bool is_alive() const { return !disk.is_dead(); }

  Disk disk;
  glusterd::Store store;
  glusterd::Cluster cluster;
  glusterd::Consensus replication;
  bool takes_commands = false;
  Nursery nursery;
};
using ProcessPtr = std::shared_ptr<Process>;

/// What may go wrong on the wires.
struct Faults {
  double loss = 0, twice = 0;
  Nanos delay_max = std::chrono::milliseconds(1);
};

class Hosts {
 public:
  /// Each keeps its files in a folder of `directory`.
  Hosts(SimLane& lane, std::string directory, std::size_t count);

  /// Makes one pool of all. Suspends. errors  what hindered it
  Result<Void> found();
  /// The two parts of found(). The first host probes the other; `goes_on` is called after each step,
  /// from 0, and ends the probe if it returns false.
  Result<Void> start_standalone();
  Result<Void> probe(std::size_t host, const std::function<bool(std::uint64_t step)>& goes_on);
  /// Suspends. errors  as Store::load, Consensus::load; the host stays down
  Result<Void> start(std::size_t host);
  void kill(std::size_t host);
  /// It dies at a step of its disk soon.
  void kill_after(std::size_t host, std::uint64_t disk_steps);
  /// Null while the host is down.
  ProcessPtr process(std::size_t host) const;
  std::size_t count() const { return hosts_.size(); }
  std::string directory(std::size_t host) const;

  /// Hosts of different sides do not reach each other from now on.
  void split(std::vector<bool> sides) { sides_ = std::move(sides); }
  void join() { sides_.assign(hosts_.size(), false); }

  bool chance(double p) { return static_cast<double>(lane_.random() >> 11) * 0x1p-53 < p; }
  std::uint64_t draw(std::uint64_t below) { return lane_.random() % below; }

  /// Kills all, and waits until nothing of them is at work. Suspends.
  void close();

  Faults faults;

 private:
  struct Host {
    Gfid member;  // its identity in the pool
    ProcessPtr process;
  };

  friend struct Process;
  void bury(std::size_t host);
  std::size_t host_of(const Gfid& member) const;
  /// The process at the other end, when there is one and the wire is whole.
  ProcessPtr reach(std::size_t from, std::size_t to) const;
  void travel() { this_fiber::sleep_for(Nanos(1000 + draw(faults.delay_max.count()))); }
  void send(std::size_t from, const raft::Message& message);
  Result<Void> forward(std::size_t from, const Gfid& leader, const std::string& proposal);

  SimLane& lane_;
  const std::string directory_;
  std::vector<Host> hosts_;
  std::vector<bool> sides_;
  Nursery nursery_;
};

/// Its address and its identity as a node; the same in every history.
std::string host_name(std::size_t host);
Gfid host_uuid(std::size_t host);

}  // namespace ashlar::pool_sim
