// Handlers of snapshot create, clone, activate, deactivate, delete and restore.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>

#include "glusterd/heal/giving_up.h"
#include "glusterd/snapshots/commands/selection.h"
#include "glusterd/snapshots/snapshots.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/snapshot_bricks.h"
#include "glusterd/state/snapshot_options.h"

namespace ashlar::glusterd {
namespace {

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

/// A reachable brick that has yet to delete the snapshot.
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

/// Adds a sentence to the warning of a reply.
void add_snapshot_warning(Json& reply, const std::string& text) {
  if (text.empty()) return;
  const std::string before = text_in(reply, "warning");
  reply["warning"] = before.empty() ? text : before + "; " + text;
}

/// Waits until the reachable bricks of an active snapshot run, and a little for their heal. Returns
/// a warning if the snapshot is served without a brick that should have it.
/// errors  too few bricks of a set have started
Outcome<std::string> await_serving(Services& services, const Snapshot& snapshot) {
  std::vector<SnapshotBrickStatus> status;
  const auto all = [&](const auto& holds) {
    status = services.feature<Snapshots>().nodes.status(snapshot);
    return std::ranges::all_of(status, holds);
  };
  poll_until(services, std::chrono::seconds(70), [&] {
    return all([](const auto& one) { return one.pid > 0 || !one.failure.empty(); });
  });
  const std::vector<Brick>& bricks = snapshot.origin.bricks;
  const auto status_of = [&](const Brick& brick) { return status[&brick - bricks.data()]; };
  const auto is_running = [&](const Brick& brick) { return status_of(brick).pid > 0; };
  const auto failure_of = [&](const Brick& brick) {
    const std::string cause = status_of(brick).failure;
    return fmt::format("brick {} has not started: {}", brick_name(brick),
                       cause.empty() ? "timed out" : cause);
  };
  if (const Brick* needed = indispensable_brick(snapshot.origin, is_running))
    return refuse(failure_of(*needed), cli_protocol::op_errno::brick_down);
  // A stale replica that serves alone would return its old files without an error.
  const auto is_current = [&](const Brick& brick) {
    return is_running(brick) && !snapshot.stale_bricks.contains(brick_name(brick));
  };
  for (const std::span<const Brick> set : brick_sets(snapshot.origin))
    if (std::ranges::none_of(set, is_current) && !std::ranges::all_of(set, is_running))
      return refuse(failure_of(*std::ranges::find_if_not(set, is_running)) +
                        ", and the snapshot was taken before the others of its set were healed",
                    cli_protocol::op_errno::brick_down);
  std::vector<std::string> failures;
  for (const Brick& brick : bricks)
    if (!is_running(brick) && has_captured(snapshot, brick)) failures.push_back(failure_of(brick));
  // While a brick is down, the heal indices of its set may never become empty.
  poll_until(services, std::chrono::seconds(failures.empty() ? 20 : 3),
             [&] { return all([](const auto& one) { return !one.is_healing; }); });
  services.feature<Snapshots>().captures.record_healed_copies(snapshot.id);
  return fmt::format("{}", fmt::join(failures, "; "));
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
  TRY(const Gfid id, services.feature<Snapshots>().captures.begin(snapshot));
  return Json{{"name", snapshot.name}, {"uuid", id.text()}, {"is_at_soft_limit", warns}};
}

Outcome<Json> clone_snapshot(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("clone"));
  TRY(const std::string source_name, fields.text("name"));
  TRY(const Snapshot source,
      own_snapshot(services, source_name,
                   {.text = fmt::format("Failed to find :{} snap", source_name)}));
  if (!source.missing_bricks.empty())
    return refuse(fmt::format("a clone needs all bricks, but snapshot {} was taken while {} was "
                              "down. Clone another snapshot, or mount this one and copy its files",
                              source.name, *source.missing_bricks.begin()),
                  cli_protocol::op_errno::brick_down);
  TRY(const Gfid id,
      services.feature<Snapshots>().captures.begin(
          {.name = name, .created_s = services.lane.wall_time().sec, .clone_of = source.id}));
  return Json{{"name", name}, {"uuid", id.text()}};
}

Outcome<Json> capture_progress(Services& services, const Fields& fields) {
  TRY(const std::string text, fields.text("uuid"));
  const Gfid id = Gfid::parse(text).value_or(Gfid::null());
  TRY(const SnapshotCaptures::Progress progress, services.feature<Snapshots>().captures.await(id));
  Json reply = {{"is_done", progress.is_done},
                {"files", progress.files},
                {"files_estimate", progress.files_estimate},
                {"bytes", progress.bytes}};
  const Snapshot* snapshot = services.cluster.state().snapshot_catalog.find(id);
  for (const std::string& warning : progress.warnings) add_snapshot_warning(reply, warning);
  if (snapshot != nullptr && is_active(services.cluster.state(), *snapshot)) {
    const Outcome<std::string> serving = await_serving(services, Snapshot(*snapshot));
    add_snapshot_warning(reply, serving ? *serving : serving.error().text);
  }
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
    services.feature<Snapshots>().captures.record_healed_copies(snapshot.id);
    poll_until(services, std::chrono::seconds(20), [&] {
      return std::ranges::none_of(services.feature<Snapshots>().nodes.status(snapshot),
                                  [](const auto& one) { return one.pid > 0; });
    });
    return reply;
  }
  const Outcome<std::string> serving = await_serving(services, snapshot);
  add_snapshot_warning(reply, serving ? *serving : serving.error().text);
  if (serving || force) return reply;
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

/// The bricks of the volume that are known to lack the snapshot.
/// status  of the bricks of the snapshot, whose sets are those of `volume`
/// errors  too few other bricks of a set have the snapshot and are reachable
Outcome<std::vector<std::string>> bricks_to_refill(const Volume& volume, const Snapshot& snapshot,
                                                   const std::vector<SnapshotBrickStatus>& status) {
  const auto status_of = [&](const Brick& brick) { return status[&brick - volume.bricks.data()]; };
  const auto is_source = [&](const Brick& brick) {
    return has_captured(snapshot, brick) && status_of(brick).exists;
  };
  std::vector<std::string> names;
  for (const Brick& brick : volume.bricks) {
    if (is_source(brick) || (has_captured(snapshot, brick) && !status_of(brick).is_reachable))
      continue;
    if (!are_enough_bricks(volume, set_containing(volume, brick), is_source))
      return refuse(fmt::format(
          "brick {} does not have the snapshot, and too few bricks that have it are reachable to "
          "fill it. Start their nodes and mount their disks, or activate the snapshot with "
          "'force', mount it, and copy its files",
          brick_name(brick)));
    names.push_back(brick_name(brick));
  }
  return names;
}

/// Waits for the bricks that can restore the snapshot now, and returns all that have not done so.
std::vector<std::string> await_restore(Services& services, const Volume& volume,
                                       const Snapshot& snapshot,
                                       const std::vector<SnapshotBrickStatus>& status) {
  std::vector<std::string> pending;
  poll_until(services, std::chrono::seconds(90), [&] {
    const Snapshot* open = services.cluster.state().snapshot_catalog.find(snapshot.id);
    pending.clear();
    bool is_done = true;
    for (std::size_t i = 0; open != nullptr && i < volume.bricks.size(); ++i) {
      const std::string name = brick_name(volume.bricks[i]);
      if (!open->pending_bricks.contains(name)) continue;
      pending.push_back(name);
      const bool is_lost = status[i].is_disk_lost && name == brick_name(snapshot.origin.bricks[i]);
      is_done = is_done && (is_lost || services.bricks.reachable_bricks(volume, name).empty());
    }
    return is_done;
  });
  return pending;
}

Outcome<Json> restore_snapshot(Services& services, const Fields& fields) {
  RestoreSnapshot command{.name = "", .volume_id = services.lane.new_gfid()};
  TRY(command.name, fields.text("name"));
  TRY(const Snapshot snapshot,
      own_snapshot(services, command.name, no_such_snapshot(command.name)));
  command.refills_bricks = true;
  TRY(const ClusterState next, services.cluster.preview(command));
  const Volume& volume = next.find(snapshot.origin.name)->volume;
  const std::vector<SnapshotBrickStatus> status =
      services.feature<Snapshots>().nodes.status(snapshot);
  TRY(const std::vector<std::string> refilled, bricks_to_refill(volume, snapshot, status));
  const auto is_refilled = [&](const Brick& brick) {
    const auto successor = std::ranges::find(volume.bricks, brick.id, &Brick::id);
    return std::ranges::count(refilled, brick_name(*successor)) > 0;
  };
  TRY_VOID(check_may_give_up(services.bricks, snapshot.origin, is_refilled, Occasion::restore,
                             &snapshot));
  // While a node is too old to refill a brick, the commit fails and names that node.
  TRY_VOID(services.cluster.commit(command));
  Json reply = {{"name", snapshot.name},
                {"uuid", snapshot.id.text()},
                {"volume", snapshot.origin.name},
                {"volume_id", command.volume_id.text()}};
  const auto warn = [&](std::string_view text, const std::vector<std::string>& items) {
    if (!items.empty())
      add_snapshot_warning(reply, fmt::format("{}: {}", text, fmt::join(items, ", ")));
  };
  warn("these bricks lack the snapshot, so self-heal fills them when the volume is started",
       refilled);
  warn("these bricks have yet to restore the snapshot, and do not start before they have",
       await_restore(services, volume, snapshot, status));
  warn("the volume keeps its present settings, but when the snapshot was taken it had",
       lost_protections(next, snapshot));
  return reply;
}

Outcome<Json> serve_snapshot_node(Services& services, const Fields& fields) {
  return services.feature<Snapshots>().nodes.serve(fields.all());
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
