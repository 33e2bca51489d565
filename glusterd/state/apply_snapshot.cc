// State transitions of the snapshot commands.
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>

#include "core/text/text_parts.h"
#include "glusterd/state/apply.h"
#include "glusterd/state/snapshot_bricks.h"
#include "volfiles/option_value.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

namespace code = cli_protocol::op_errno;

Outcome<Snapshot*> snapshot_in_phase(ClusterState& state, const Gfid& id, SnapshotPhase phase) {
  for (Shared<Snapshot>& one : state.snapshot_catalog.list)
    if (one->id == id && one->phase == phase) return &one.edit();
  return refuse("the snapshot was deleted in the meantime", code::no_such_snapshot);
}

Outcome<Snapshot*> snapshot_named(ClusterState& state, const std::string& name,
                                  std::string_view full_stop) {
  const Snapshot* found = state.snapshot_catalog.find(name);
  if (found != nullptr) return snapshot_in_phase(state, found->id, found->phase);
  return refuse(fmt::format("Snapshot ({}) does not exist{}", name, full_stop),
                code::no_such_snapshot);
}

void hand_to_bricks(Snapshot& snapshot, SnapshotPhase phase) {
  snapshot.phase = phase;
  for (const Brick& brick : capturing_bricks(snapshot))
    snapshot.pending_bricks.insert(brick_name(brick));
}

/// The part of a volume's definition that its data depends on.
Volume layout_of(Volume volume) {
  volume.options.clear();
  volume.username = volume.password = "";
  for (Brick& brick : volume.bricks) {
    brick.real_path = brick.mount_dir = "";
    brick.is_decommissioned = false;
  }
  return volume;
}

/// A brick that replaces another keeps its id.
bool has_same_sets(const Volume& a, const Volume& b) {
  return std::ranges::equal(a.bricks, b.bricks, [&](const Brick& of_a, const Brick& of_b) {
    return of_a.id == of_b.id && geometry_of(a, of_a) == geometry_of(b, of_b);
  });
}

/// The bricks of `volume` that are not in the same place of `origin`, which has the same sets.
std::vector<Brick> replacements_in(const Volume& volume, const Volume& origin) {
  std::vector<Brick> bricks;
  for (std::size_t i = 0; i < volume.bricks.size(); ++i)
    if (volume.bricks[i].node != origin.bricks[i].node ||
        brick_name(volume.bricks[i]) != brick_name(origin.bricks[i]))
      bricks.push_back(volume.bricks[i]);
  return bricks;
}

Outcome<Void> check_snapshot_name(const std::string& name) {
  // The dots are those of a time stamp.
  const auto is_allowed = [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '-' ||
           c == '_' || c == '.';
  };
  if (name.size() > 255) return refuse("snapname cannot exceed 255 characters.");
  if (!name.empty() && name.front() != '.' && std::ranges::all_of(name, is_allowed)) return Void{};
  return refuse(fmt::format("\"{}\" cannot be a snapname", name));
}

Outcome<Void> prepare_snapshot(const ClusterState& state, Snapshot& snapshot) {
  const std::string name = snapshot.origin.name;
  TRY_VOID(check_snapshot_name(snapshot.name));
  for (const Snapshot& one : state.snapshot_catalog.list)
    if (one.name == snapshot.name && !one.is_clone() && one.phase <= SnapshotPhase::complete)
      return refuse(fmt::format("Snapshot {} already exists", one.name), code::snapshot_exists);
  const VolumeRecord* record = state.find(name);
  if (record == nullptr)
    return refuse(fmt::format("Volume ({}) does not exist ", name), code::no_such_volume);
  if (record->volume.status != VolumeStatus::started)
    return refuse(fmt::format("volume {} is not started", name), code::volume_not_running);
  const std::uint32_t limit = SnapshotSettings(state.options).hard_limit_of(record->volume);
  if (snapshot_count(state, name) >= limit)
    return refuse(fmt::format("The number of existing snaps has reached the effective maximum "
                              "limit of {}, for the volume ({}). Please delete few snapshots "
                              "before taking further snapshots.",
                              limit, name),
                  code::snapshot_limit);
  const auto schedule = state.snapshot_catalog.schedules.find(name);
  if (snapshot.is_scheduled && (schedule == state.snapshot_catalog.schedules.end() ||
                                !schedule->second.is_due(snapshot.created_s)))
    return refuse(fmt::format("no scheduled snapshot of volume {} is due", name));
  snapshot.origin = layout_of(record->volume);
  snapshot.is_sharded = is_enabled(record->volume, "features.shard");
  if (snapshot.has_options) {
    snapshot.options = record->volume.options;
    snapshot.quota_limits = record->quota_limits;
  }
  const auto takes_part = [&](const Brick& brick) { return has_captured(snapshot, brick); };
  if (const Brick* needed = indispensable_brick(snapshot.origin, takes_part))
    return refuse(fmt::format("brick {} is not running; see 'gluster volume status {}'",
                              brick_name(*needed), name),
                  code::brick_down);
  return Void{};
}

Outcome<Void> prepare_clone(const ClusterState& state, Snapshot& clone) {
  TRY_VOID(check_volume_name(clone.name));
  if (state.find(clone.name) != nullptr)
    return refuse(fmt::format("Volume with name:{} already exists", clone.name),
                  code::volume_exists);
  const Snapshot* source = state.snapshot_catalog.find(clone.clone_of);
  if (source == nullptr) return refuse("the snapshot was deleted in the meantime");
  if (!is_active(state, *source))
    return refuse(fmt::format("Snapshot {} is not activated", source->name),
                  code::volume_not_running);
  clone.origin = source->origin;
  clone.is_sharded = source->is_sharded;
  return Void{};
}

/// errors  `text` is not a number from 1 to `maximum`
Outcome<std::uint32_t> parse_snapshot_limit(const std::string& key, const std::string& text,
                                            std::uint32_t maximum) {
  std::uint32_t value = 0;
  if (parse_whole(text, value) && value >= 1 && value <= maximum) return value;
  return refuse(fmt::format("Invalid {} {}. Expected range 1 - {}", key, text, maximum), EINVAL);
}

/// Returns the value as it is stored.
Outcome<std::string> check_snapshot_setting(const SnapshotSettings& now, const std::string& key,
                                            const std::string& value) {
  if (key == snapshot_setting::hard_limit || key == snapshot_setting::soft_limit) {
    const bool is_hard = key == snapshot_setting::hard_limit;
    TRY(const std::uint32_t limit,
        parse_snapshot_limit(key, value, is_hard ? SnapshotSettings::hard_limit_max : 100));
    return std::to_string(limit);
  }
  const bool is_auto_delete = key == snapshot_setting::auto_delete;
  if (!is_auto_delete && key != snapshot_setting::activate_on_create)
    return refuse(fmt::format("{} is not a snapshot setting", key), EINVAL);
  const char* word = is_auto_delete ? "auto-delete" : "activate-on-create";
  const std::optional<bool> is_on = parse_boolean(value);
  if (!is_on) return refuse(fmt::format("Please enter a valid boolean value for {}", word), EINVAL);
  std::string stored = *is_on ? "enable" : "disable";
  if (*is_on == (is_auto_delete ? now.auto_delete : now.activate_on_create))
    return refuse(fmt::format("{} is already {}d", word, stored), EINVAL);
  return stored;
}

}  // namespace

Outcome<Change> apply_command(ClusterState& state, const BeginSnapshot& command) {
  Snapshot snapshot = command.snapshot;
  snapshot.phase = SnapshotPhase::capturing;
  TRY_VOID(snapshot.is_clone() ? prepare_clone(state, snapshot)
                               : prepare_snapshot(state, snapshot));
  for (const Snapshot& one : state.snapshot_catalog.list)
    if (one.phase == SnapshotPhase::capturing && one.origin.name == snapshot.origin.name &&
        one.clone_of == snapshot.clone_of)
      return refuse(fmt::format("{} is still being created; try again when it is complete, or "
                                "cancel it with 'gluster snapshot delete {}'",
                                one.name, one.name),
                    code::another_transaction);
  Volume served = volume_of_copies(state, snapshot);
  if (snapshot.is_clone()) served.name = snapshot.name;
  TRY_VOID(check_lengths(served, served.bricks));
  state.snapshot_catalog.list.emplace_back(std::move(snapshot));
  return Change{.snapshots = true};
}

Outcome<Change> apply_command(ClusterState& state, const FinishSnapshot& command) {
  TRY(Snapshot* const snapshot, snapshot_in_phase(state, command.id, SnapshotPhase::capturing));
  TRY_VOID(state.get(snapshot->origin.name));
  for (const Gfid& id : command.expired)
    if (const Outcome<Snapshot*> old = snapshot_in_phase(state, id, SnapshotPhase::complete))
      hand_to_bricks(**old, SnapshotPhase::deleting);
  snapshot->phase = SnapshotPhase::complete;
  snapshot->stale_bricks = command.stale_bricks;
  snapshot->is_activated = SnapshotSettings(state.options).activate_on_create;
  auto& schedules = state.snapshot_catalog.schedules;
  if (snapshot->is_scheduled && schedules.contains(snapshot->origin.name))
    schedules[snapshot->origin.name].last_run_s = snapshot->created_s;
  return Change{.snapshots = true};
}

Outcome<Change> apply_command(ClusterState& state, const FinishClone& command) {
  TRY(const Snapshot* const clone, snapshot_in_phase(state, command.id, SnapshotPhase::capturing));
  TRY(const VolumeRecord* const origin, state.get(clone->origin.name));
  if (state.find(clone->name) != nullptr)
    return refuse(fmt::format("Volume with name:{} already exists", clone->name),
                  code::volume_exists);
  VolumeRecord record{.volume = volume_of_copies(state, *clone)};
  Volume& volume = record.volume;
  if (volume.leaf_prefix.empty()) volume.leaf_prefix = volume.name;
  volume.name = clone->name;
  volume.id = clone->id;
  volume.username = command.username;
  volume.password = command.password;
  volume.snapshot = "";
  volume.restored_from = Gfid::null();
  volume.status = VolumeStatus::created;
  volume.version = 1;
  // Delegations are off only while a snapshot is served.
  volume.options.erase("performance.delegations");
  for (const auto& option : volume.options) record.option_order.push_back(option.first);
  if (const auto own = origin->volume.options.find("performance.delegations");
      own != origin->volume.options.end())
    set_option(record, own->first, own->second);
  for (const auto& [key, value] : command.options) set_option(record, key, value);
  record.quota_limits = command.quota_limits;
  record.has_quota_limits = is_enabled(volume, "features.quota");
  update_op_versions(record);
  state.volumes.emplace(clone->name, std::move(record));
  return Change{.volumes = {clone->name}};
}

Outcome<Change> apply_command(ClusterState& state, const EndCapture& command) {
  const Outcome<Snapshot*> found = snapshot_in_phase(state, command.id, SnapshotPhase::capturing);
  if (!found) return Change{};
  const VolumeRecord* clone = state.find((*found)->name);
  if (clone != nullptr && clone->volume.id == command.id)
    std::erase_if(state.snapshot_catalog.list,
                  [&](const Snapshot& one) { return one.id == command.id; });
  else
    hand_to_bricks(**found, SnapshotPhase::deleting);
  return Change{.snapshots = true};
}

Outcome<Change> apply_command(ClusterState& state, const DropSnapshot& command) {
  TRY(Snapshot* const snapshot, snapshot_in_phase(state, command.id, SnapshotPhase::complete));
  hand_to_bricks(*snapshot, SnapshotPhase::deleting);
  return Change{.snapshots = true};
}

Outcome<Change> apply_command(ClusterState& state, const ActivateSnapshot& command) {
  TRY(Snapshot* const snapshot, snapshot_named(state, command.name, "."));
  if (!command.is_on && !snapshot->is_activated && is_active(state, *snapshot))
    return refuse(fmt::format("Snapshot {} is scheduled, so it is active while features.uss is on "
                              "for volume {}",
                              command.name, snapshot->origin.name),
                  EINVAL);
  if (snapshot->is_activated == command.is_on)
    return refuse(
        fmt::format("Snapshot {} is already {}activated.", command.name, command.is_on ? "" : "de"),
        EINVAL);
  snapshot->is_activated = command.is_on;
  return Change{.snapshots = true};
}

Outcome<Change> apply_command(ClusterState& state, const RestoreSnapshot& command) {
  TRY(Snapshot* const snapshot, snapshot_named(state, command.name, ""));
  TRY(VolumeRecord* const record, get_mutable(state, snapshot->origin.name));
  Volume& volume = record->volume;
  if (volume.status == VolumeStatus::started)
    return refuse(fmt::format("Volume ({}) has been started. Volume needs to be stopped before "
                              "restoring a snapshot.",
                              volume.name),
                  code::volume_running);
  if (!has_same_sets(volume, snapshot->origin) ||
      (!command.refills_bricks && !replacements_in(volume, snapshot->origin).empty()))
    return refuse(
        fmt::format("the bricks of volume {} have changed since snapshot {} was taken. "
                    "Activate and mount the snapshot, and copy its files",
                    volume.name, command.name));
  if (std::ranges::any_of(volume.bricks, &Brick::is_decommissioned))
    return refuse(
        fmt::format("bricks are being removed from volume {}; run 'gluster volume "
                    "remove-brick' with 'stop' first",
                    volume.name));
  if (const Snapshot* open = unfinished_capture(state, volume.name))
    return refuse(fmt::format("{} is still being created; try again when it has ended", open->name),
                  code::another_transaction);
  hand_to_bricks(*snapshot, SnapshotPhase::restoring);
  for (const Brick& brick : volume.bricks) snapshot->pending_bricks.insert(brick_name(brick));
  snapshot->new_bricks = replacements_in(volume, snapshot->origin);
  snapshot->id_before_restore = volume.id;
  snapshot->id_after_restore = volume.id = command.volume_id;
  volume.restored_from = snapshot->id;
  if (snapshot->is_sharded) set_option(*record, "features.shard", "on");
  finish_change(*record);
  std::vector<Shared<Snapshot>>& list = state.snapshot_catalog.list;
  const auto place = std::ranges::find(list, snapshot->id, &Snapshot::id);
  std::rotate(place, place + 1, list.end());
  return Change{.volumes = {volume.name}, .snapshots = true};
}

Outcome<Change> apply_command(ClusterState& state, const FinishSnapshotBricks& command) {
  std::vector<Shared<Snapshot>>& list = state.snapshot_catalog.list;
  const auto found = std::ranges::find(list, command.id, &Snapshot::id);
  if (found != list.end() && command.is_heal) {
    for (const std::string& brick : command.bricks) found->edit().stale_bricks.erase(brick);
    return Change{.snapshots = true};
  }
  if (found == list.end() || (*found)->phase <= SnapshotPhase::complete) return Change{};
  for (const std::string& brick : command.bricks) found->edit().pending_bricks.erase(brick);
  if ((*found)->pending_bricks.empty()) list.erase(found);
  return Change{.snapshots = true};
}

Outcome<Change> apply_command(ClusterState& state, const ConfigureSnapshots& command) {
  const SnapshotSettings now(state.options);
  if (command.volume.empty()) {
    KeyValues options = state.options;
    for (const auto& [key, value] : command.settings) {
      TRY(const std::string stored, check_snapshot_setting(now, key, value));
      set_newest_first(options, key, stored);
    }
    state.options = std::move(options);
    ++state.options_version;
    return Change{.cluster_options = true};
  }
  const auto found = state.volumes.find(command.volume);
  if (found == state.volumes.end())
    return refuse(fmt::format("Volume ({}) does not exist.", command.volume), code::no_such_volume);
  if (command.settings.size() != 1 || command.settings[0].first != snapshot_setting::hard_limit)
    return refuse("only snap-max-hard-limit can be set for a volume", EINVAL);
  TRY(found->second.volume.snapshots_max,
      parse_snapshot_limit(command.settings[0].first, command.settings[0].second, now.hard_limit));
  ++found->second.volume.version;
  return Change{.volumes = {command.volume}};
}

Outcome<Change> apply_command(ClusterState& state, const ScheduleSnapshots& command) {
  TRY_VOID(state.get(command.volume));
  if (command.schedule.interval_s > 0)
    state.snapshot_catalog.schedules[command.volume] = command.schedule;
  else if (state.snapshot_catalog.schedules.erase(command.volume) == 0)
    return refuse(fmt::format("Volume {} has no snapshot schedule", command.volume), EINVAL);
  return Change{.snapshots = true};
}

const Snapshot* unfinished_capture(const ClusterState& state, const std::string& volume) {
  for (const Snapshot& one : state.snapshot_catalog.list)
    if (one.phase == SnapshotPhase::capturing &&
        (one.origin.name == volume || (one.is_clone() && one.name == volume)))
      return &one;
  return nullptr;
}

Outcome<Void> check_has_no_snapshots(const ClusterState& state, const Volume& volume) {
  const std::uint32_t count =
      snapshot_count(state, volume.name) + (unfinished_capture(state, volume.name) ? 1 : 0);
  if (count > 0)
    return refuse(
        fmt::format("Cannot delete Volume {} ,as it has {} snapshots. To delete the volume, first "
                    "delete all the snapshots under it.",
                    volume.name, count));
  for (const auto& [name, other] : state.volumes)
    if (!other.volume.parent.empty() && is_stored_in(other.volume, volume))
      return refuse(
          fmt::format("the bricks of volume {} contain those of its clone {}. Delete the "
                      "clone first, or move its bricks",
                      volume.name, name));
  return Void{};
}

}  // namespace ashlar::glusterd
