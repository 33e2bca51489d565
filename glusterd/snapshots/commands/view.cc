// Handlers of snapshot list, info and status.
#include <fmt/format.h>

#include <algorithm>

#include "glusterd/snapshots/commands/selection.h"
#include "glusterd/snapshots/snapshots.h"

namespace ashlar::glusterd {
namespace {

Json snapshot_bricks_json(Services& services, const Snapshot& snapshot) {
  const std::vector<SnapshotBrickStatus> status =
      services.feature<Snapshots>().nodes.status(snapshot);
  Json bricks = Json::array();
  for (std::size_t i = 0; i < status.size(); ++i) {
    const Brick& brick = snapshot.origin.bricks[i];
    bricks.push_back(
        {{"path", brick.host + ":" + snapshot_directory(snapshot, brick)}, {"pid", status[i].pid}});
  }
  return bricks;
}

template <bool with_bricks>
Outcome<Json> list_snapshots(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("name"));
  TRY(const std::string volume, fields.text("volname"));
  TRY(const std::vector<SelectedSnapshot> selected, select_snapshots(services, name, volume));
  Json snapshots = Json::array();
  for (const SelectedSnapshot& one : selected) {
    Json entry = snapshot_json(services.cluster.state(), one);
    if (with_bricks)
      entry["bricks"] = one.own ? snapshot_bricks_json(services, *one.own) : Json::array();
    snapshots.push_back(std::move(entry));
  }
  Json reply = {{"snapshots", std::move(snapshots)}};
  const ClusterState& state = services.cluster.state();
  if (const VolumeRecord* record = state.find(volume))
    reply["hard_limit"] = SnapshotSettings(state.options).hard_limit_of(record->volume);
  return reply;
}

}  // namespace

Outcome<std::vector<SelectedSnapshot>> select_snapshots(Services& services, const std::string& name,
                                                        const std::string& volume) {
  TRY(const std::vector<SnapshotRecord> records, or_refuse(offload([&] {
        return read_snapshot_records(services.settings.working_directory);
      })));
  const ClusterState& state = services.cluster.state();
  if (!volume.empty() && state.find(volume) == nullptr)
    return refuse(fmt::format("Volume ({}) does not exist", volume),
                  cli_protocol::op_errno::no_such_volume);
  std::vector<SelectedSnapshot> selected;
  const auto is_wanted = [&](const std::string& its_name, const std::string& its_volume) {
    return (name.empty() || its_name == name) && (volume.empty() || its_volume == volume);
  };
  for (const SnapshotRecord& record : records)
    if (!state.deleted_snapshots.contains(record.name) && is_wanted(record.name, record.volume))
      selected.push_back({record, std::nullopt});
  for (const Snapshot* one : state.snapshot_catalog.of("")) {
    if (!is_wanted(one->name, one->origin.name)) continue;
    selected.push_back({{.name = one->name,
                         .id = one->id.text(),
                         .description = one->description,
                         .created_s = static_cast<std::uint64_t>(one->created_s),
                         .volume = one->origin.name,
                         .snapshot_volume = snapshot_volume_name(*one),
                         .devices = {}},
                        *one});
  }
  if (!name.empty() && selected.empty())
    return refuse(fmt::format("Snapshot ({}) does not exist", name),
                  cli_protocol::op_errno::no_such_snapshot);
  return selected;
}

Json snapshot_json(const ClusterState& state, const SelectedSnapshot& snapshot) {
  const SnapshotRecord& record = snapshot.record;
  const VolumeRecord* origin = state.find(record.volume);
  return {{"name", record.name},
          {"uuid", record.id},
          {"description", record.description},
          {"created", record.created_s},
          {"volume", record.volume},
          {"snapshot_volume", record.snapshot_volume},
          {"snapshot_count", snapshot_count(state, record.volume)},
          {"hard_limit",
           origin == nullptr ? 0U : SnapshotSettings(state.options).hard_limit_of(origin->volume)},
          {"is_active", snapshot.own && is_active(state, *snapshot.own)},
          {"devices", record.devices}};
}

std::span<const Operation> snapshot_view_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::snapshot_list, list_snapshots<false>, Access::inspect, false},
      {cli_protocol::op::snapshot_status, list_snapshots<true>, Access::inspect, false},
  };
  return operations;
}

}  // namespace ashlar::glusterd
