// Handlers of volume rebalance and remove-brick, the commands that migrate data.
#include <fmt/format.h>

#include <algorithm>

#include "glusterd/commands/new_bricks.h"
#include "glusterd/handlers/forced_removal.h"
#include "glusterd/handlers/handlers.h"
#include "glusterd/heal/giving_up.h"
#include "glusterd/heal/partners.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/snapshot_bricks.h"
#include "protocol/classes/policy.h"
#include "protocol/cluster/remaining_files.h"
#include "volfiles/redundancy.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

/// Returns the volume's task with fresh progress, if it is of the kind `op`. Suspends.
std::optional<RebalanceTask> current(Services& services, const std::string& volume,
                                     RebalanceOp op) {
  services.rebalances.refresh(volume);
  std::optional<RebalanceTask> task = services.rebalances.find(volume);
  if (task && task->op != op) task.reset();
  return task;
}

bool is_leaving(const Volume& volume) {
  return std::ranges::any_of(volume.bricks,
                             [](const Brick& brick) { return brick.is_decommissioned; });
}

// --- rebalance ----------------------------------------------------------------------------------

Outcome<Json> start_rebalance(Services& services, const Volume& volume, RebalanceCommand command) {
  const std::string name = volume.name;
  if (brick_groups(volume).size() < 2) {
    return refuse(
        fmt::format("Volume {} is not a distribute volume or contains only 1 brick.\nNot "
                    "performing rebalance",
                    name));
  }
  if (volume.status != VolumeStatus::started)
    return refuse(fmt::format("Volume {} needs to be started to perform rebalance", name));
  if (is_leaving(volume)) {
    return refuse(fmt::format(
        "A remove-brick task on volume {} is not yet committed. Either commit or stop the "
        "remove-brick task.",
        name));
  }
  services.rebalances.refresh(name);
  if (services.rebalances.is_running(name))
    return refuse(fmt::format("Rebalance on {} is already started", name));
  RebalanceTask task{.op = RebalanceOp::rebalance, .command = command};
  task.id = services.lane.new_gfid();
  TRY_VOID(services.rebalances.start(name, task));
  return Json{{"task_id", task.id.text()}};
}

Outcome<Json> rebalance(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("volname"));
  TRY(const std::string action, fields.text("action"));
  TRY(const bool force, fields.boolean("force"));
  TRY(const Volume volume, volume_named(services, name));
  if (action == "start")
    return start_rebalance(services, volume,
                           force ? RebalanceCommand::start_force : RebalanceCommand::start);
  if (action == "fix-layout start")
    return start_rebalance(services, volume, RebalanceCommand::fix_layout);
  std::optional<RebalanceTask> task = current(services, name, RebalanceOp::rebalance);
  if (!task) return refuse(fmt::format("Rebalance not started for volume {}.", name));
  if (action == "status") return rebalance_report(services.cluster.state().node, *task);
  services.rebalances.stop(name);
  task = services.rebalances.find(name).value_or(*task);
  services.rebalances.forget(name);
  return rebalance_report(services.cluster.state().node, *task);
}

// --- remove-brick -------------------------------------------------------------------------------

/// Those of the command's bricks that belong to the volume.
std::vector<Brick> leaving_bricks(const Volume& volume, const RemoveBricks& command) {
  std::vector<Brick> bricks;
  for (const std::string& name : command.bricks)
    if (const Brick* brick = find_brick(volume, name)) bricks.push_back(*brick);
  return bricks;
}

/// Checks that the removal is valid and that the resulting graphs can be built.
Outcome<Void> check_removal(Services& services, const RemoveBricks& command) {
  TRY(const VolumeRecord* record_before, services.cluster.state().get(command.volume));
  const Volume before = record_before->volume;
  for (const std::string& brick : command.bricks)
    if (find_brick(before, brick) == nullptr)
      return refuse(fmt::format("Incorrect brick {} for volume {}", brick, before.name));
  TRY(const ClusterState next, services.cluster.preview(command));
  return services.graph_check.check_change(before, next.find(command.volume)->volume);
}

/// If all bricks have labels and the root has no class of its own, it has the most redundant
/// classes. Its files must not lose redundancy unless the administrator has chosen that.
Outcome<Void> check_root_keeps_redundancy(Services& services, const Volume& volume,
                                          const RemoveBricks& command) {
  if (first_of_class(volume, default_class) != nullptr) return Void{};
  TRY(const classes::Policy policy, or_refuse(classes::Policy::decode(volume.class_policy)));
  TRY(const ClusterState next, services.cluster.preview(command));
  if (!policy.enter({}, Gfid::root()).class_name.empty() ||
      most_failures_survived(next.find(volume.name)->volume) >= most_failures_survived(volume))
    return Void{};
  return refuse(fmt::format(
      "the files of the root directory would move to a class with less redundancy. If you want "
      "that, run 'gluster volume class {} set / CLASS' first",
      volume.name));
}

Outcome<Void> take_out(Services& services, const RemoveBricks& command, LossConsent consent) {
  TRY_VOID(services.cluster.preview(command));  // another node may have changed the bricks
  TRY(const VolumeRecord* record_before, services.cluster.state().get(command.volume));
  const Volume before = record_before->volume;
  services.rebalances.class_runs.stop(command.volume);
  services.hooks.before("remove-brick", {"--volname=" + command.volume});
  std::vector<Brick> gone;
  for (const std::string& name : command.bricks) gone.push_back(*find_brick(before, name));
  TRY_VOID(commit_without_late_changes(services, before, gone, command, consent));
  services.bricks.stop(before, gone);
  services.hooks.after("remove-brick", {"--volname=" + command.volume});
  return Void{};
}

/// Whether the command starts a removal again that has ended without emptying its bricks. Suspends.
bool repeats_removal(Services& services, const Volume& volume, const RemoveBricks& command) {
  for (const Brick& brick : volume.bricks)
    if (brick.is_decommissioned != (std::ranges::count(command.bricks, brick_name(brick)) > 0))
      return false;
  const std::optional<RebalanceTask> task =
      current(services, volume.name, RebalanceOp::remove_brick);
  if (!task) return true;
  return !task->is_running() && (task->status != RebalanceStatus::completed ||
                                 task->counts.failures > 0 || task->counts.skipped > 0);
}

/// Checks that the files of a leaving brick can migrate. Suspends.
Outcome<Void> check_online(Services& services, const Volume& volume, const Brick& brick) {
  if (services.bricks.is_online(volume.name, brick)) return Void{};
  const std::optional<Pool::Node> node = services.pool.find(brick.node);
  if (!services.bricks.is_local(brick) && node && !node->is_connected)
    return refuse(fmt::format(
        "Found stopped brick {}, because node {} is down or unreachable. Start that node and its "
        "glusterd first. If the node is lost and the brick has redundancy, move the brick to "
        "another node with 'gluster volume replace-brick'",
        brick_name(brick), node->name()));
  return refuse(
      fmt::format("Found stopped brick {}. Its files cannot migrate while it is offline; run "
                  "'gluster volume start {} force' first",
                  brick_name(brick), volume.name));
}

Outcome<Json> start_removal(Services& services, const Volume& volume, const RemoveBricks& command) {
  const std::string name = volume.name;
  if (command.replica > 0 && command.replica < volume.replica && !has_several_geometries(volume)) {
    return refuse(
        "Migration of data is not needed when reducing replica count. Use the 'force' "
        "option");
  }
  const bool is_again = is_leaving(volume);
  if (is_again && !repeats_removal(services, volume, command)) {
    return refuse(
        fmt::format("An earlier remove-brick task exists for volume {}. Either commit it or stop "
                    "it before starting a new task.",
                    name));
  }
  services.rebalances.refresh(name);
  if (services.rebalances.is_running(name))
    return refuse("Rebalance is in progress. Please retry after completion");
  TRY_VOID(check_removal(services, command));
  TRY_VOID(check_root_keeps_redundancy(services, volume, command));
  if (volume.status != VolumeStatus::started) {
    return refuse(
        fmt::format("Volume {} needs to be started before remove-brick, so that its files can "
                    "migrate",
                    name));
  }
  for (const Brick& brick : leaving_bricks(volume, command))
    TRY_VOID(check_online(services, volume, brick));
  const Decommission leaving{.volume = name, .bricks = command.bricks, .is_on = true};
  if (!is_again) TRY_VOID(services.cluster.commit(leaving));
  RebalanceTask task{.op = RebalanceOp::remove_brick,
                     .command = RebalanceCommand::start_force,
                     .bricks = command.bricks};
  task.id = services.lane.new_gfid();
  if (Outcome<Void> started = services.rebalances.start(name, task); !started) {
    TRY_VOID(services.cluster.commit(Decommission{.volume = name, .bricks = command.bricks}));
    services.rebalances.forget(name);
    return std::unexpected(std::move(started).error());
  }
  return Json{{"task_id", task.id.text()}};
}

Outcome<Json> watch_removal(Services& services, const Volume& volume, const RemoveBricks& command,
                            bool stops) {
  const std::string name = volume.name;
  std::optional<RebalanceTask> task = current(services, name, RebalanceOp::remove_brick);
  if (!task) return refuse(fmt::format("remove-brick not started for volume {}.", name));
  for (const std::string& brick : command.bricks)
    if (std::ranges::find(task->bricks, brick) == task->bricks.end())
      return refuse(fmt::format("Incorrect brick for volume {}", name));
  if (!stops) return rebalance_report(services.cluster.state().node, *task);
  services.rebalances.stop(name);
  task = services.rebalances.find(name).value_or(*task);
  // The bricks receive new files again at once. Files that were already migrated stay where they
  // are.
  TRY_VOID(services.cluster.commit(Decommission{.volume = name, .bricks = task->bricks}));
  services.rebalances.forget(name);
  return rebalance_report(services.cluster.state().node, *task);
}

/// Checks that the migration has ended, and that the bricks hold no file now. Clients that missed
/// the start of the removal can create files there at any time. Suspends.
Outcome<Void> check_migrated(Services& services, const Volume& volume,
                             const RemoveBricks& command) {
  std::string remove_brick = "gluster volume remove-brick " + volume.name;
  for (const std::string& brick : command.bricks) remove_brick.append(" ").append(brick);
  const std::string start_again = fmt::format(
      "run '{} start' again, and commit when that migration has completed", remove_brick);
  std::optional<RebalanceTask> task = current(services, volume.name, RebalanceOp::remove_brick);
  if (task && task->is_running())
    return refuse(fmt::format(
        "the migration is in progress. Commit when '{} status' shows that it has completed",
        remove_brick));
  if (!task || task->status != RebalanceStatus::completed)
    return refuse(fmt::format(
        "the migration has failed or was stopped, so files may remain on the bricks. Remove the "
        "cause that {}-rebalance.log names, {}",
        volume.name, start_again));
  if (task->counts.failures == 0) {
    if (volume.status != VolumeStatus::started)
      return refuse(fmt::format(
          "cannot check that the bricks are empty while volume {} is stopped. Start it first",
          volume.name));
    TRY(const bool are_empty, services.rebalances.are_leaving_bricks_empty(volume.name));
    if (are_empty) return Void{};
    task = services.rebalances.find(volume.name).value_or(*task);
  }
  std::string text = "the migration is incomplete.";
  for (const auto& [reason, group] : remaining_files::decode(task->counts.remaining))
    text += fmt::format(" {}. {}.", remaining_files::summary_with_paths(reason, group),
                        remaining_files::text_of(reason).remedy);
  return refuse(fmt::format("{} {}-rebalance.log has the details. To migrate the rest, {}", text,
                            volume.name, start_again));
}

Outcome<Json> commit_removal(Services& services, const Volume& volume,
                             const RemoveBricks& command) {
  TRY_VOID(check_removal(services, command));
  for (const std::string& brick : command.bricks)
    if (!find_brick(volume, brick)->is_decommissioned)
      return refuse(
          fmt::format("Brick {} is not decommissioned. Use start to migrate its files", brick));
  TRY_VOID(check_migrated(services, volume, command));
  const std::vector<std::string> clones =
      clones_inside(services.cluster.state(), leaving_bricks(volume, command));
  if (!clones.empty())
    return refuse(
        fmt::format("these bricks contain bricks of the clone {} in .glusterfs/clones. Delete the "
                    "clone or move its bricks first, or use 'force' and keep the directories",
                    clones.front()));
  TRY_VOID(take_out(services, command, LossConsent::withheld));
  services.rebalances.forget(volume.name);
  // The CLI prints GlusterFS's advice to copy files that remain on the bricks.
  return Json{{"warning",
               "whatever remains on the removed bricks may be outdated or only a part of a file, "
               "so copy it only into a new directory"}};
}

Outcome<Json> force_removal(Services& services, RemoveBricks command, LossConsent consent) {
  TRY_VOID(check_removal(services, command));
  const ClusterState& state = services.cluster.state();
  TRY(const VolumeRecord* record, state.get(command.volume));
  command.partners = partners_of(record->volume, command.bricks);
  TRY(const std::string loss, prepare_forced_removal(services, command, consent));
  services.rebalances.stop(command.volume);
  TRY_VOID(take_out(services, command, consent));
  services.rebalances.forget(command.volume);
  // Bricks that an earlier task decommissioned, and that this command does not name, return to
  // service.
  TRY(const VolumeRecord* record_after, services.cluster.state().get(command.volume));
  const Volume after = record_after->volume;
  Decommission staying{.volume = command.volume};
  for (const Brick& brick : after.bricks)
    if (brick.is_decommissioned) staying.bricks.push_back(brick_name(brick));
  if (!staying.bricks.empty()) TRY_VOID(services.cluster.commit(staying));
  return loss.empty() ? Json::object() : Json{{"warning", loss}};
}

Outcome<Json> remove_thin_arbiter(Services& services, const Volume& volume,
                                  const RemoveBricks& command, const std::string& action) {
  if (action != "force" || command.bricks.size() != 1 ||
      (command.replica != 0 && command.replica != 2))
    return refuse(thin_arbiter_advice(volume));
  TRY_VOID(check_may_give_up_thin_arbiter(services.bricks, volume));
  TRY_VOID(services.cluster.commit(RemoveThinArbiter{.volume = volume.name}));
  services.self_heal.start_now(volume.name);
  return Json::object();
}

/// A set's change journals leave with it. If only replicas leave, the others have the records.
std::string audit_warning(const Volume& volume, const RemoveBricks& command, bool is_start) {
  const bool keeps_sets =
      command.replica > 0 && command.replica < volume.replica && !has_several_geometries(volume);
  if (keeps_sets || !is_enabled(volume, "changelog.changelog")) return "";
  return fmt::format(
      "'gluster volume audit {}' does not list the deletions and renames that removed bricks have "
      "recorded{}",
      volume.name, is_start ? ". If you need them, save its output before the commit" : "");
}

Outcome<Json> remove_brick(Services& services, const Fields& fields) {
  RemoveBricks command;
  TRY(command.volume, fields.text("volname"));
  TRY(command.bricks, fields.texts("bricks"));
  TRY(command.replica, count_of(fields, "replica_count"));
  TRY(const std::string action, fields.text("action"));
  TRY(const Volume volume, volume_named(services, command.volume));
  if (!volume.thin_arbiters.empty() &&
      std::ranges::count(command.bricks, brick_name(volume.thin_arbiters.front())) > 0)
    return remove_thin_arbiter(services, volume, command, action);
  if (action == "status" || action == "stop")
    return watch_removal(services, volume, command, action == "stop");
  TRY(Json reply, action == "start" ? start_removal(services, volume, command)
                  : action == "commit"
                      ? commit_removal(services, volume, command)
                      : force_removal(services, command, consent_in(fields.all())));
  const std::string copies =
      stored_copies_warning(services.cluster.state(), leaving_bricks(volume, command));
  return with_warning(with_warning(std::move(reply), copies),
                      audit_warning(volume, command, action == "start"));
}

}  // namespace

std::span<const Operation> volume_rebalance_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::volume_remove_brick, remove_brick, Access::change, true},
      {cli_protocol::op::volume_rebalance, rebalance, Access::change, true},
  };
  return operations;
}

}  // namespace ashlar::glusterd
