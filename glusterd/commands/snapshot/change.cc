// Handlers of snapshot create, clone, activate, deactivate, delete and restore.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>

#include "glusterd/commands/snapshot/selection.h"

namespace ashlar::glusterd {
namespace {

using Json = nlohmann::json;

/// Polls until `is_reached` holds, or the time is over. Suspends.
bool poll_until(Services& services, std::chrono::seconds time,
                const std::function<bool()>& is_reached) {
  const Nanos deadline = services.lane.now() + time;
  for (Nanos pause = std::chrono::milliseconds(10); !is_reached();
       pause = std::min<Nanos>(2 * pause, std::chrono::milliseconds(250))) {
    if (services.lane.now() >= deadline) return false;
    this_fiber::sleep_for(pause);
  }
  return true;
}

/// A reachable brick that has yet to delete or restore the snapshot.
std::optional<Brick> pending_brick(Services& services, const Gfid& id) {
  const Snapshot* snapshot = services.cluster.state().snapshot_catalog.find(id);
  if (snapshot == nullptr) return std::nullopt;
  for (const Brick& brick : services.bricks.reachable_bricks(snapshot->origin))
    if (snapshot->pending_bricks.contains(brick_name(brick))) return brick;
  return std::nullopt;
}

/// errors  `missing`, or the snapshot is one of GlusterFS
Outcome<Snapshot> own_snapshot(Services& services, const std::string& name,
                               const CommandError& missing) {
  if (const Snapshot* found = services.cluster.state().snapshot_catalog.find(name)) return *found;
  if (name.empty() || !select_snapshots(services, name, "")) return std::unexpected(missing);
  return refuse(fmt::format("Snapshot {} is an LVM snapshot of GlusterFS, which Ashlar can only "
                            "list and delete",
                            name),
                cli_protocol::op_errno::not_supported);
}

CommandError no_such_snapshot(const std::string& name, std::string_view full_stop = "") {
  return {.text = fmt::format("Snapshot ({}) does not exist{}", name, full_stop),
          .op_errno = cli_protocol::op_errno::no_such_snapshot};
}

/// Waits until the reachable bricks of an active snapshot run, and a little for their heal.
/// errors  a brick has not started
Outcome<Void> await_serving(Services& services, const Snapshot& snapshot) {
  std::vector<SnapshotBrickStatus> status;
  const auto all = [&](const auto& holds) {
    status = services.snapshots.nodes.status(snapshot);
    return std::ranges::all_of(status, holds);
  };
  poll_until(services, std::chrono::seconds(70), [&] {
    return all([](const auto& one) { return one.pid > 0 || !one.failure.empty(); });
  });
  for (std::size_t i = 0; i < status.size(); ++i)
    if (status[i].pid <= 0)
      return refuse(
          fmt::format("brick {} has not started: {}", brick_name(snapshot.origin.bricks[i]),
                      status[i].failure.empty() ? "timed out" : status[i].failure),
          cli_protocol::op_errno::brick_down);
  poll_until(services, std::chrono::seconds(20),
             [&] { return all([](const auto& one) { return !one.is_healing; }); });
  return Void{};
}

// --- create, clone -------------------------------------------------------------------------------

Outcome<Json> create_snapshot(Services& services, const Fields& fields) {
  Snapshot snapshot{.name = "", .created_s = services.lane.wall_time().sec};
  TRY(snapshot.name, fields.text("name"));
  TRY(snapshot.origin.name, fields.text("volname"));
  TRY(snapshot.description, fields.text("description"));
  TRY(const bool has_time_stamp, fields.boolean("timestamp"));
  if (has_time_stamp) snapshot.name = with_time_stamp(snapshot.name, snapshot.created_s);
  if (!snapshot.name.empty() && select_snapshots(services, snapshot.name, ""))
    return refuse(fmt::format("Snapshot {} already exists", snapshot.name),
                  cli_protocol::op_errno::snapshot_exists);
  const ClusterState& state = services.cluster.state();
  const SnapshotSettings settings(state.options);
  const VolumeRecord* record = state.find(snapshot.origin.name);
  const bool warns =
      record != nullptr && !settings.auto_delete &&
      snapshot_count(state, snapshot.origin.name) >= settings.soft_limit_of(record->volume);
  TRY(const Gfid id, services.snapshots.captures.begin(snapshot));
  return Json{{"name", snapshot.name}, {"uuid", id.text()}, {"is_at_soft_limit", warns}};
}

Outcome<Json> clone_snapshot(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("clone"));
  TRY(const std::string source_name, fields.text("name"));
  TRY(const Snapshot source,
      own_snapshot(services, source_name,
                   {.text = fmt::format("Failed to find :{} snap", source_name)}));
  TRY(const Gfid id,
      services.snapshots.captures.begin(
          {.name = name, .created_s = services.lane.wall_time().sec, .clone_of = source.id}));
  return Json{{"name", name}, {"uuid", id.text()}};
}

Outcome<Json> capture_progress(Services& services, const Fields& fields) {
  TRY(const std::string text, fields.text("uuid"));
  const Gfid id = Gfid::parse(text).value_or(Gfid::null());
  TRY(const SnapshotCaptures::Progress progress, services.snapshots.captures.await(id));
  Json reply = {{"is_done", progress.is_done},
                {"files", progress.files},
                {"files_estimate", progress.files_estimate},
                {"bytes", progress.bytes}};
  const Snapshot* snapshot = services.cluster.state().snapshot_catalog.find(id);
  if (snapshot != nullptr && is_active(services.cluster.state(), *snapshot))
    if (const Outcome<Void> serving = await_serving(services, Snapshot(*snapshot)); !serving)
      reply["warning"] = serving.error().text;
  return reply;
}

// --- activate, deactivate ------------------------------------------------------------------------

Outcome<Json> activate_snapshot(Services& services, const Fields& fields) {
  ActivateSnapshot command;
  TRY(command.name, fields.text("name"));
  TRY(command.is_on, fields.boolean("is_on"));
  TRY(const bool force, fields.boolean("force"));
  TRY(const Snapshot snapshot,
      own_snapshot(services, command.name, no_such_snapshot(command.name, ".")));
  Json reply = {{"name", snapshot.name}, {"uuid", snapshot.id.text()}};
  if (!force || !snapshot.is_activated) TRY_VOID(services.cluster.commit(command));
  if (!command.is_on) {
    const Snapshot* now = services.cluster.state().snapshot_catalog.find(snapshot.id);
    if (now != nullptr && is_active(services.cluster.state(), *now)) return reply;
    poll_until(services, std::chrono::seconds(20), [&] {
      return std::ranges::none_of(services.snapshots.nodes.status(snapshot),
                                  [](const auto& one) { return one.pid > 0; });
    });
    return reply;
  }
  const Outcome<Void> serving = await_serving(services, snapshot);
  if (serving) return reply;
  reply["warning"] = serving.error().text;
  if (force) return reply;
  command.is_on = false;
  TRY_VOID(services.cluster.commit(command));
  return refuse(
      fmt::format("{}. To serve the snapshot from its other bricks, add 'force' to the command",
                  serving.error().text),
      serving.error().op_errno);
}

// --- delete, restore -----------------------------------------------------------------------------

/// Cancels the capture of the snapshot or clone `name`. Returns nothing if there is none.
std::optional<Outcome<Json>> cancel_capture(Services& services, const std::string& name) {
  const SnapshotCatalog& catalog = services.cluster.state().snapshot_catalog;
  for (const Snapshot& one : catalog.list) {
    if (one.phase != SnapshotPhase::capturing || one.name != name || catalog.find(name)) continue;
    const Json entry = {{"name", name}, {"uuid", one.id.text()}, {"devices", Json::array()}};
    if (const Outcome<Change> ended = services.cluster.commit(EndCapture{one.id}); !ended)
      return Outcome<Json>(std::unexpected(ended.error()));
    return Outcome<Json>(Json{{"snapshots", Json::array({entry})}});
  }
  return std::nullopt;
}

Outcome<Json> delete_snapshots(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("name"));
  TRY(const std::string wanted, fields.text("volname"));
  if (std::optional<Outcome<Json>> canceled = cancel_capture(services, name)) return *canceled;
  TRY(const std::vector<SelectedSnapshot> selected, select_snapshots(services, name, wanted));
  Json snapshots = Json::array();
  for (const SelectedSnapshot& one : selected) {
    TRY_VOID(services.cluster.commit(
        one.own ? Command(DropSnapshot{one.own->id})
                : DeleteSnapshot{.volume = one.record.volume, .name = one.record.name}));
    snapshots.push_back(snapshot_json(services.cluster.state(), one));
  }
  // A node that joined after the move from GlusterFS knows the number of snapshots, but not their
  // records. The volume must be deletable even if only such nodes are left.
  const auto left = services.cluster.state().snapshots;
  for (const auto& [volume, count] : left)
    if (name.empty() && (wanted.empty() || wanted == volume))
      TRY_VOID(services.cluster.commit(DeleteSnapshot{.volume = volume, .name = ""}));
  // The bricks finish a large snapshot in the background.
  poll_until(services, std::chrono::seconds(3), [&] {
    return std::ranges::none_of(selected, [&](const SelectedSnapshot& one) {
      return one.own && pending_brick(services, one.own->id);
    });
  });
  return Json{{"snapshots", std::move(snapshots)}};
}

Outcome<Json> restore_snapshot(Services& services, const Fields& fields) {
  RestoreSnapshot command{.name = "", .volume_id = services.lane.new_gfid()};
  TRY(command.name, fields.text("name"));
  TRY(const Snapshot snapshot,
      own_snapshot(services, command.name, no_such_snapshot(command.name)));
  TRY_VOID(services.cluster.preview(command));
  const std::vector<SnapshotBrickStatus> status = services.snapshots.nodes.status(snapshot);
  for (std::size_t i = 0; i < status.size(); ++i)
    if (status[i].is_reachable && !status[i].exists)
      return refuse(
          fmt::format("brick {} does not have the snapshot. If its disk was replaced, "
                      "activate the snapshot with 'force', mount it, and copy its files",
                      brick_name(snapshot.origin.bricks[i])));
  TRY_VOID(services.cluster.commit(command));
  Json reply = {{"name", snapshot.name},
                {"uuid", snapshot.id.text()},
                {"volume", snapshot.origin.name},
                {"volume_id", command.volume_id.text()}};
  poll_until(services, std::chrono::seconds(90),
             [&] { return !pending_brick(services, snapshot.id); });
  if (const Snapshot* open = services.cluster.state().snapshot_catalog.find(snapshot.id))
    reply["warning"] = fmt::format(
        "these bricks have yet to restore the snapshot, and do not start before they have: {}",
        fmt::join(open->pending_bricks, ", "));
  return reply;
}

Outcome<Json> serve_snapshot_node(Services& services, const Fields& fields) {
  return services.snapshots.nodes.serve(fields.all());
}

}  // namespace

std::span<const Operation> snapshot_change_operations() {
  namespace op = cli_protocol::op;
  static constexpr Operation operations[] = {
      {op::snapshot_create, create_snapshot, Access::change, true},
      {op::snapshot_clone, clone_snapshot, Access::change, true},
      {op::snapshot_progress, capture_progress, Access::inspect, false},
      {op::snapshot_activate, activate_snapshot, Access::change, true},
      {op::snapshot_delete, delete_snapshots, Access::change, true},
      {op::snapshot_restore, restore_snapshot, Access::change, true},
      {op::snapshot_node, serve_snapshot_node, Access::inspect, false},
  };
  return operations;
}

}  // namespace ashlar::glusterd
