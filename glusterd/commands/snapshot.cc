// Handlers of snapshot list, info and delete, for the records that GlusterFS left behind.
#include <fmt/format.h>

#include <algorithm>

#include "glusterd/commands/operation.h"
#include "glusterd/store/snapshot_records.h"

namespace ashlar::glusterd {
namespace {

using Json = nlohmann::json;

/// The records that the request's `name` or `volname` selects, or all if both are empty.
Outcome<std::vector<SnapshotRecord>> selected_snapshots(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("name"));
  TRY(const std::string volume, fields.text("volname"));
  if (!volume.empty() && services.cluster.state().find(volume) == nullptr)
    return refuse(fmt::format("Volume ({}) does not exist", volume),
                  cli_protocol::op_errno::no_such_volume);
  TRY(std::vector<SnapshotRecord> records, or_refuse(offload([&] {
        return read_snapshot_records(services.settings.working_directory);
      })));
  std::erase_if(records, [&](const SnapshotRecord& record) {
    return (!name.empty() && record.name != name) || (!volume.empty() && record.volume != volume) ||
           services.cluster.state().deleted_snapshots.contains(record.name);
  });
  if (!name.empty() && records.empty())
    return refuse(fmt::format("Snapshot ({}) does not exist", name),
                  cli_protocol::op_errno::no_such_snapshot);
  return records;
}

Json snapshot_json(const ClusterState& state, const SnapshotRecord& record) {
  const auto count = state.snapshots.find(record.volume);
  return {{"name", record.name},
          {"uuid", record.id},
          {"description", record.description},
          {"created", record.created_s},
          {"volume", record.volume},
          {"snapshot_volume", record.snapshot_volume},
          {"snapshot_count", count == state.snapshots.end() ? 0U : count->second},
          {"devices", record.devices}};
}

Outcome<Json> list_snapshots(Services& services, const Fields& fields) {
  TRY(const std::vector<SnapshotRecord> records, selected_snapshots(services, fields));
  Json snapshots = Json::array();
  for (const SnapshotRecord& record : records)
    snapshots.push_back(snapshot_json(services.cluster.state(), record));
  return Json{{"snapshots", std::move(snapshots)}};
}

Outcome<Json> delete_snapshots(Services& services, const Fields& fields) {
  TRY(const std::vector<SnapshotRecord> records, selected_snapshots(services, fields));
  Json snapshots = Json::array();
  for (const SnapshotRecord& record : records) {
    TRY_VOID(services.cluster.commit(DeleteSnapshot{.volume = record.volume, .name = record.name}));
    snapshots.push_back(snapshot_json(services.cluster.state(), record));
  }
  // A node that joined after the move from GlusterFS knows the number of snapshots, but not their
  // records. The volume must be deletable even if only such nodes are left.
  TRY(const std::string name, fields.text("name"));
  TRY(const std::string wanted, fields.text("volname"));
  const auto left = services.cluster.state().snapshots;
  for (const auto& [volume, count] : left)
    if (name.empty() && (wanted.empty() || wanted == volume))
      TRY_VOID(services.cluster.commit(DeleteSnapshot{.volume = volume, .name = ""}));
  return Json{{"snapshots", std::move(snapshots)}};
}

}  // namespace

std::span<const Operation> snapshot_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::snapshot_list, list_snapshots, Access::read, false},
      {cli_protocol::op::snapshot_delete, delete_snapshots, Access::change, true},
  };
  return operations;
}

}  // namespace ashlar::glusterd
