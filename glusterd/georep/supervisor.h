// GeorepSupervisor: runs this node's workers and receivers of geo-replication.
//
// A receiver runs on every node that has a brick of a secondary. The worker of a session runs on
// the node of the primary's first reachable brick, while that node has the pool's majority. A
// process is restarted when its volfile changes.
#pragma once

#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "glusterd/pool/pool.h"
#include "glusterd/services/portmap.h"
#include "glusterd/services/service_process.h"
#include "glusterd/settings.h"
#include "glusterd/store/cluster.h"

namespace ashlar::glusterd {

class GeorepSupervisor {
 public:
  /// The arguments must outlive this object.
  GeorepSupervisor(Lane& lane, const Settings& settings, Cluster& cluster, Pool& pool,
                   Portmap& portmap)
      : lane_(lane), settings_(settings), cluster_(cluster), pool_(pool), portmap_(portmap) {}

  /// Calls reconcile() every second while there are processes, until close(). Suspends.
  void supervise();
  /// Starts and stops processes, and asks the workers for their status. Suspends.
  void reconcile();
  /// The configuration or the peers may have changed. Does not suspend.
  void wake();
  /// The processes keep running, but a worker pauses until glusterd is back. Suspends.
  void close();

  /// The last status of each worker of this node, with the fields "volume" and "secondary".
  std::vector<nlohmann::json> workers() const;
  /// Why the volume's receiver does not run here although it should; empty otherwise.
  std::string receiver_problem(const std::string& volume) const;

 private:
  struct Wanted {
    std::string volfile, volume;
    std::string secondary = {};  ///< Empty for a receiver.
  };
  struct Running {
    std::unique_ptr<ServiceProcess> process;
    Wanted wanted;
    Nanos next_start{};
    std::string problem;
    nlohmann::json status;
  };
  std::map<std::string, Wanted> wanted() const;
  bool runs_workers_of(const Volume& volume) const;
  std::string path_of(const std::string& name, const char* ending) const;
  Running& running(const std::string& name);
  void stop(const std::string& name);
  Result<Void> start(const std::string& name, Running& one);
  void keep_running(const std::string& name, const Wanted& wanted);

  Lane& lane_;
  const Settings& settings_;
  Cluster& cluster_;
  Pool& pool_;
  Portmap& portmap_;
  const Log log_{"management"};
  Mutex changing_;
  std::map<std::string, Running> running_;  // by the base name of the process's files
  bool is_first_pass_ = true, is_woken_ = false, is_closing_ = false;
  Condition woken_;
};

}  // namespace ashlar::glusterd
