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

#include "glusterd/commands/services.h"
#include "glusterd/services/process_supervisor.h"

namespace ashlar::glusterd {

/// The key of a process is the base name of its files. Each pass also asks the workers for their
/// status.
class GeorepSupervisor final : public Feature, public ProcessSupervisor {
 public:
  /// `services` must outlive this object.
  explicit GeorepSupervisor(Services& services)
      : ProcessSupervisor(services.lane),
        settings_(services.settings),
        cluster_(services.cluster),
        pool_(services.pool),
        access_(services.access),
        portmap_(services.portmap) {}

  std::vector<Component*> components() override { return {this}; }
  OperationGroups operations() const override;
  void check(Services& services, const NodeFacts& facts, Findings& all) override;
  void add_metrics(Services& services, const NodeFacts& facts, MetricsText& out) const override;
  const char* section_name() const override { return "geo_replication"; }
  Outcome<nlohmann::json> volume_section(Services& services, const VolumeRecord& record) override;
  Outcome<nlohmann::json> node_section(Services& services, const NodeName& node) override;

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
  PoolAccess& access_;
  Portmap& portmap_;
  std::map<std::string, Role> roles_;  // of the processes that have a volfile, by key
};

}  // namespace ashlar::glusterd
