// Runs the volume commands behind cluster.enable-shared-storage. The script hooks/mounts mounts the
// volume on each node.
#include "glusterd/handlers/shared_storage.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "volfiles/option_value.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

Outcome<Void> run_on_shared_storage(Services& services, std::string_view operation,
                                    nlohmann::json arguments) {
  arguments["volname"] = shared_storage_volume;
  auto done = services.find_operation(operation)->handler(services, Fields(arguments));
  if (done) return Void{};
  done.error().text = fmt::format("volume {}: {}", shared_storage_volume, done.error().text);
  return std::unexpected(std::move(done).error());
}

Outcome<Void> create_shared_storage(Services& services) {
  constexpr std::size_t replicas_max = 3;
  // Deleting a volume leaves its files, so each new volume gets a directory of its own.
  const std::string path = fmt::format("{}/ss_brick.{}", services.settings.working_directory,
                                       services.lane.new_gfid().text().substr(0, 8));
  std::vector<std::string> bricks;
  const auto add = [&](const Contact& node) {
    if (bricks.size() < replicas_max && !node.hostnames.empty())
      bricks.push_back(node.hostnames.front() + ":" + path);
  };
  add(services.pool.own_contact());
  for (const Pool::Node& node : services.pool.others())
    if (node.is_connected) add(node.contact);
  if (bricks.size() < 2)
    return refuse("Shared storage needs at least two connected nodes; probe or start another one.");
  return run_on_shared_storage(services, cli_protocol::op::volume_create,
                               {{"bricks", bricks},
                                {"replica_count", bricks.size()},
                                {"arbiter_count", 0},
                                {"disperse_count", 0},
                                {"redundancy_count", 0},
                                {"stripe_count", 1},
                                {"thin_arbiter", ""},
                                {"transport", "tcp"},
                                {"force", true}});
}

}  // namespace

Outcome<Void> apply_shared_storage(Services& services, const SetOptions& command) {
  constexpr std::string_view shared_storage_key = "cluster.enable-shared-storage";
  const auto names_it = [&](const auto& pair) {
    const VolumeOption* option = find_option(pair.first);
    return option != nullptr && option->key == shared_storage_key;
  };
  if (std::ranges::none_of(command.options, names_it)) return Void{};
  TRY(const ClusterState next, services.cluster.preview(command));
  const std::string* value = find_value(next.options, shared_storage_key);
  const VolumeRecord* record = services.cluster.state().find(shared_storage_volume);
  const bool exists = record != nullptr;
  const bool is_started = exists && record->volume.status == VolumeStatus::started;
  if (value != nullptr && parse_boolean(*value) == true) {
    if (!exists) TRY_VOID(create_shared_storage(services));
    // With force, a volume that is already started gets mounted where it is not.
    return run_on_shared_storage(services, cli_protocol::op::volume_start, {{"force", is_started}});
  }
  // A volume of that name that the administrator has made is not this option's to delete.
  const std::string* before = find_value(services.cluster.state().options, shared_storage_key);
  if (!exists || before == nullptr || parse_boolean(*before) != true) return Void{};
  if (is_started)
    TRY_VOID(run_on_shared_storage(services, cli_protocol::op::volume_stop, {{"force", false}}));
  return run_on_shared_storage(services, cli_protocol::op::volume_delete, nlohmann::json::object());
}

}  // namespace ashlar::glusterd
