// GeorepSupervisor: runs this node's workers and receivers of geo-replication.
//
// A receiver runs on every node that has a brick of a secondary. The worker of a session runs on
// the node of the primary's first reachable brick, while that node has the pool's majority. A
// process is restarted when its volfile changes. A worker pauses while glusterd is down.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "glusterd/pool/pool.h"
#include "glusterd/services/portmap.h"
#include "glusterd/services/process_supervisor.h"
#include "glusterd/settings.h"
#include "glusterd/store/cluster.h"

namespace ashlar::glusterd {

/// The key of a process is the base name of its files. Each pass also asks the workers for their
/// status.
class GeorepSupervisor : public ProcessSupervisor {
 public:
  /// The arguments must outlive this object.
  GeorepSupervisor(Lane& lane, const Settings& settings, Cluster& cluster, Pool& pool,
                   Portmap& portmap)
      : ProcessSupervisor(lane),
        settings_(settings),
        cluster_(cluster),
        pool_(pool),
        portmap_(portmap) {}

  /// Also stores the hosts that the workers have learned from their secondaries.
  void supervise() override;

  /// The last status of each worker of this node, with the fields "volume" and "secondary".
  std::vector<nlohmann::json> workers() const;
  /// Why the volume's receiver does not run here although it should; empty otherwise.
  std::string receiver_problem(const std::string& volume) const;

 private:
  struct Role {
    std::string volume;
    std::string secondary;  ///< Empty for a receiver.
    nlohmann::json status;
  };
  ProcessSpecs wanted() override;
  ProcessSpecs leftovers() override;
  Nanos after_pass() override;
  bool runs_workers_of(const Volume& volume) const;
  std::string path_of(const std::string& name, const char* ending) const;
  ProcessSpec spec_of(const std::string& name, const std::string& volfile);
  Result<Void> launch(ServiceProcess& process, const std::string& name, const std::string& volfile);
  void poll(ServiceProcess& process, Role& role);

  const Settings& settings_;
  Cluster& cluster_;
  Pool& pool_;
  Portmap& portmap_;
  std::map<std::string, Role> roles_;  // of the processes that have a volfile, by key
};

}  // namespace ashlar::glusterd
