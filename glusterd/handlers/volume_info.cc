// Handlers of volume list and volume info.
#include <ranges>

#include "glusterd/handlers/handlers.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

/// The names of the volumes that the caller may see. Suspends.
std::vector<std::string> visible_volumes(Services& services, const Fields& fields) {
  auto names = std::ranges::to<std::vector>(std::views::keys(services.cluster.state().volumes));
  if (const PeerAddress* caller = fields.remote_caller())
    std::erase_if(names, [&](const auto& name) { return !services.hosts.admit(*caller, name); });
  return names;
}

Outcome<nlohmann::json> list(Services& services, const Fields& fields) {
  return nlohmann::json{{"volumes", visible_volumes(services, fields)}};
}

int shown_type_code(const Volume& volume) {
  if (has_several_geometries(volume)) return 10;
  const bool is_distributed = volume.bricks.size() > group_size(volume);
  if (volume.stripe > 1) {
    const bool is_replicated = volume.type == VolumeType::replicate;
    if (is_distributed) return is_replicated ? 8 : 6;
    return is_replicated ? 3 : 1;
  }
  switch (volume.type) {
    case VolumeType::distribute:
      return 0;
    case VolumeType::replicate:
      return is_distributed ? 7 : 2;
    case VolumeType::disperse:
      return is_distributed ? 9 : 4;
  }
  return 0;
}

nlohmann::json bricks_json(const Volume& volume) {
  nlohmann::json bricks = nlohmann::json::array();
  const bool has_classes = has_labels(volume);
  for (const Brick& brick : volume.bricks) {
    bricks.push_back({{"name", brick_name(brick)},
                      {"host_uuid", brick.node.text()},
                      {"is_arbiter", is_arbiter(volume, brick)}});
    if (has_classes) bricks.back()["class"] = class_of(brick);
  }
  return bricks;
}

nlohmann::json counts_json(const Volume& volume) {
  return {{"brick_count", volume.bricks.size()}, {"dist_count", brick_groups(volume).size()},
          {"replica_count", volume.replica},     {"arbiter_count", volume.arbiter},
          {"disperse_count", volume.disperse},   {"redundancy_count", volume.redundancy},
          {"stripe_count", volume.stripe}};
}

nlohmann::json options_json(const VolumeRecord& record, const KeyValues& cluster_options) {
  nlohmann::json options = nlohmann::json::array();
  for (const std::string& key : record.option_order)
    options.push_back({{"name", key}, {"value", record.volume.options.at(key)}});
  for (const auto& [key, value] : cluster_options)
    options.push_back({{"name", key}, {"value", value}});
  return options;
}

nlohmann::json info_json(const ClusterState& state, const VolumeRecord& record) {
  const Volume& volume = record.volume;
  nlohmann::json info = {
      {"name", volume.name},
      {"id", volume.id.text()},
      {"type", shown_type_code(volume)},
      {"status", static_cast<int>(volume.status)},
      {"snapshot_count", snapshot_count(state, volume.name)},
      {"transport", static_cast<int>(volume.transport)},
      {"bricks", bricks_json(volume)},
      {"thin_arbiter",
       volume.thin_arbiters.empty() ? "" : brick_name(volume.thin_arbiters.front())},
      {"options", options_json(record, state.options)},
  };
  info.update(counts_json(volume));
  if (has_several_geometries(volume))
    for (const Volume& part : uniform_parts(volume)) info["parts"].push_back(counts_json(part));
  return info;
}

Outcome<nlohmann::json> volume_info(Services& services, const Fields& fields) {
  TRY(const std::string wanted, fields.text("volname"));
  const ClusterState& state = services.cluster.state();
  if (!wanted.empty() && state.find(wanted) == nullptr)
    return refuse("Volume does not exist", cli_protocol::op_errno::no_such_volume);
  if (!wanted.empty() && fields.remote_caller() != nullptr)
    if (const Result<Void> admitted = services.hosts.admit(*fields.remote_caller(), wanted);
        !admitted)
      return refuse(admitted.error().detail, EACCES);
  nlohmann::json volumes = nlohmann::json::array();
  for (const std::string& name :
       wanted.empty() ? visible_volumes(services, fields) : std::vector{wanted})
    if (const VolumeRecord* record = state.find(name)) volumes.push_back(info_json(state, *record));
  return nlohmann::json{{"volumes", std::move(volumes)}};
}

}  // namespace

std::span<const Operation> volume_info_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::volume_list, list, Access::read, false},
      {cli_protocol::op::volume_info, volume_info, Access::read, false},
  };
  return operations;
}

}  // namespace ashlar::glusterd
