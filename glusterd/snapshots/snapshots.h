// Snapshots: owns and runs the parts of glusterd that create, serve, delete and restore snapshots.
// See docs/internals/snapshot-management.md.
#pragma once

#include "glusterd/commands/services.h"
#include "glusterd/services/volume_daemons.h"
#include "glusterd/snapshots/brick_work.h"
#include "glusterd/snapshots/captures.h"

namespace ashlar::glusterd {

std::span<const Operation> snapshot_change_operations();
std::span<const Operation> snapshot_config_operations();
std::span<const Operation> snapshot_view_operations();

class Snapshots final : public Feature, public Component {
 public:
  /// `services` must outlive this object.
  explicit Snapshots(Services& services);

  std::vector<Component*> components() override { return {this, &processes, &daemons_}; }
  OperationGroups operations() const override {
    return {snapshot_change_operations(), snapshot_config_operations(), snapshot_view_operations()};
  }
  void collect(Services& services, NodeFacts& facts) override;
  void check(Services& services, const NodeFacts& facts, Findings& all) override;
  void add_metrics(Services& services, const NodeFacts& facts, MetricsText& out) const override;
  const char* section_name() const override { return "snapshots"; }
  Outcome<nlohmann::json> volume_section(Services& services, const VolumeRecord& record) override;

  /// Keeps the captures and the bricks' copies in line with the configuration. `processes` is a
  /// component of its own.
  void supervise() override;
  void close() override;

  SnapshotProcesses processes;
  SnapshotNodes nodes;
  SnapshotCaptures captures;
  SnapshotBrickWork brick_work;

 private:
  Lane& lane_;
  Cluster& cluster_;
  VolumeDaemons daemons_;
};

}  // namespace ashlar::glusterd
