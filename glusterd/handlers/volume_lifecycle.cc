// Handlers of volume start, stop and delete.
#include <fmt/format.h>

#include <algorithm>

#include "glusterd/georep/losses.h"
#include "glusterd/handlers/handlers.h"

namespace ashlar::glusterd {
namespace {

nlohmann::json name_and_id(const Volume& volume) {
  return {{"volname", volume.name}, {"id", volume.id.text()}};
}

bool is_another_started(const ClusterState& state, const std::string& volume) {
  return std::ranges::any_of(state.volumes, [&](const auto& entry) {
    return entry.first != volume && entry.second.volume.status == VolumeStatus::started;
  });
}

std::vector<std::string> start_arguments(const Services& services, const std::string& volume) {
  const bool is_first = !is_another_started(services.cluster.state(), volume);
  return {"--volname=" + volume, fmt::format("--first={}", is_first ? "yes" : "no"), "--version=1",
          "--volume-op=start", "--gd-workdir=" + services.settings.working_directory};
}

// The bricks start before the commit, so a volume counts as started only when it is serving. If
// glusterd crashes in between, it stops those bricks at its next startup.
Outcome<Void> bring_up(Services& services, const Volume& volume, const StartVolume& command) {
  const bool is_running = volume.status == VolumeStatus::started;
  Outcome<Void> started = services.bricks.start(volume, command.force);
  if (started) {
    if (Outcome<Change> changed = services.cluster.commit(command); !changed)
      started = std::unexpected(std::move(changed).error());
  }
  if (!started && !is_running) services.bricks.stop(volume);
  return started;
}

/// As in GlusterFS, `start force` succeeds although some bricks do not start. Suspends.
std::vector<std::string> offline_bricks(Services& services, const Volume& volume) {
  std::vector<std::string> names = parallel(volume.bricks, [&](const Brick& brick) {
    return services.bricks.is_online(volume.name, brick) ? "" : brick_name(brick);
  });
  std::erase(names, "");
  return names;
}

Outcome<nlohmann::json> start(Services& services, const Fields& fields) {
  StartVolume command;
  TRY(command.volume, fields.text("volname"));
  TRY(command.force, fields.boolean("force"));
  TRY_VOID(services.cluster.preview(command));
  const Volume volume = services.cluster.state().find(command.volume)->volume;
  if (command.force) TRY_VOID(record_loss_of_blank_bricks(services, volume));
  TRY_VOID(services.bricks.check_start(volume, command.force));
  TRY_VOID(services.graph_check.check(volume));
  const std::vector<std::string> arguments = start_arguments(services, volume.name);
  services.hooks.before("start", arguments);
  TRY_VOID(bring_up(services, volume, command));
  services.self_heal.start_now(volume.name);
  services.hooks.after("start", arguments);
  nlohmann::json reply = name_and_id(volume);
  if (command.force) reply["offline_bricks"] = offline_bricks(services, volume);
  return reply;
}

Outcome<nlohmann::json> stop(Services& services, const Fields& fields) {
  StopVolume command;
  TRY(command.volume, fields.text("volname"));
  TRY(command.force, fields.boolean("force"));
  TRY_VOID(services.cluster.preview(command));
  const Volume volume = services.cluster.state().find(command.volume)->volume;
  services.rebalances.refresh(volume.name);
  if (services.rebalances.is_running(volume.name)) {
    if (!command.force)
      return refuse(
          fmt::format("rebalance session is in progress for the volume '{}'", volume.name));
    services.rebalances.stop(volume.name);
  }
  services.rebalances.class_runs.stop(volume.name);
  const bool is_last = !is_another_started(services.cluster.state(), volume.name);
  const std::vector<std::string> arguments = {"--volname=" + volume.name,
                                              fmt::format("--last={}", is_last ? "yes" : "no")};
  services.hooks.before("stop", arguments);
  TRY_VOID(services.cluster.commit(command));
  services.self_heal.reconcile();
  services.bricks.stop(volume);
  services.hooks.after("stop", arguments);
  return name_and_id(volume);
}

Outcome<nlohmann::json> delete_volume(Services& services, const Fields& fields) {
  DeleteVolume command;
  TRY(command.volume, fields.text("volname"));
  command.nodes = services.pool.reachable();
  TRY_VOID(services.cluster.preview(command));
  const Volume volume = services.cluster.state().find(command.volume)->volume;
  services.hooks.before("delete", {"--volname=" + volume.name});
  services.rebalances.forget(volume.name);
  TRY_VOID(services.cluster.commit(command));
  services.hooks.after("delete", {"--volname=" + volume.name});
  return name_and_id(volume);
}

}  // namespace

std::span<const Operation> volume_lifecycle_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::volume_start, start, Access::change, true},
      {cli_protocol::op::volume_stop, stop, Access::change, true},
      {cli_protocol::op::volume_delete, delete_volume, Access::change, true},
  };
  return operations;
}

}  // namespace ashlar::glusterd
