// State transitions of add-brick, remove-brick and replace-brick, and new host names for bricks.
#include <fmt/format.h>

#include <algorithm>

#include "glusterd/state/apply.h"
#include "glusterd/state/classes/checks.h"
#include "glusterd/state/snapshot_bricks.h"

namespace ashlar::glusterd {
namespace {

// --- add-brick ----------------------------------------------------------------------------------

/// The replica and arbiter counts of a volume.
struct ReplicaCounts {
  std::uint32_t replica = 1;
  std::uint32_t arbiter = 0;
};

Outcome<ReplicaCounts> wanted_counts(const Volume& volume, const AddBricks& command) {
  const ReplicaCounts now{.replica = volume.type == VolumeType::replicate ? volume.replica : 1,
                          .arbiter = volume.arbiter};
  if (command.replica == 0) return now;
  if (volume.stripe > 1 && command.replica != now.replica) {
    return refuse(
        "not supported yet: changing the replica count of a striped volume; make a new volume and "
        "copy the files");
  }
  if (volume.type == VolumeType::disperse) {
    return refuse(fmt::format(
        "Volume {} cannot be converted from dispersed to replicated-dispersed", volume.name));
  }
  if (command.replica < now.replica) {
    return refuse(fmt::format("Incorrect replica count ({}) supplied. Volume already has ({})",
                              command.replica, now.replica));
  }
  const bool adds_arbiter = command.arbiter > 0 && now.arbiter == 0;
  if (adds_arbiter && (now.replica != 2 || command.replica != 3 || command.arbiter != 1)) {
    return refuse(fmt::format("Cannot convert replica {} volume to arbiter volume.", now.replica));
  }
  if (command.replica == now.replica) return now;
  if (now.arbiter > 0 || !volume.thin_arbiters.empty()) {
    return refuse(
        "Increasing the replica count of a volume with an arbiter is not supported; "
        "remove the arbiter bricks first" +
        (volume.thin_arbiters.empty()
             ? ""
             : ". This volume has a thin arbiter: " + thin_arbiter_advice(volume)));
  }
  if (volume.status == VolumeStatus::stopped) {
    return refuse(
        " Volume must not be in stopped state when replica-count needs to  be increased.");
  }
  return ReplicaCounts{.replica = command.replica, .arbiter = adds_arbiter ? 1u : 0u};
}

Outcome<Void> check_number(const Volume& volume, const AddBricks& command,
                           const ReplicaCounts& wanted) {
  const std::size_t given = command.bricks.size();
  const bool is_raise = wanted.replica > std::max(volume.replica, 1u);
  const std::size_t groups = volume.bricks.size() / group_size(volume);
  const std::size_t size =
      is_raise ? groups * (wanted.replica - volume.replica) : group_size(volume);
  if (given == 0) return refuse("No bricks specified");
  if (is_raise && given != size) {
    return refuse(
        fmt::format("Incorrect number of bricks supplied {}: changing the replica count "
                    "from {} to {} needs {}",
                    given, volume.replica, wanted.replica, size));
  }
  if (given % size != 0) {
    return refuse(fmt::format("Incorrect number of bricks supplied {} with count {}", given, size));
  }
  return Void{};
}

// Appends new replicas to their replica sets, or new subvolumes to the volume if `added_per_set` is
// 0.
void insert_bricks(Volume& volume, const std::vector<Brick>& bricks, std::size_t added_per_set) {
  const std::size_t size = group_size(volume);
  const std::size_t groups = added_per_set == 0 ? 0 : volume.bricks.size() / size;
  for (std::size_t i = groups; i-- > 0;) {
    const auto first = bricks.begin() + static_cast<std::ptrdiff_t>(i * added_per_set);
    volume.bricks.insert(volume.bricks.begin() + static_cast<std::ptrdiff_t>((i + 1) * size), first,
                         first + static_cast<std::ptrdiff_t>(added_per_set));
    for (std::size_t added = 0; added < added_per_set; ++added)
      volume.bricks[(i + 1) * size + added].storage_class = volume.bricks[i * size].storage_class;
  }
  if (groups == 0) volume.bricks.insert(volume.bricks.end(), bricks.begin(), bricks.end());
}

std::vector<Brick> with_new_ids(const Volume& volume, std::vector<Brick> bricks) {
  std::uint32_t next = 0;
  for (const Brick& brick : volume.bricks) next = std::max(next, brick.id + 1);
  for (Brick& brick : bricks) brick.id = next++;
  return bricks;
}

// Replicated volumes run without client-io-threads. GlusterFS sets the same at volume creation.
void set_replica(VolumeRecord& record, const ReplicaCounts& counts) {
  Volume& volume = record.volume;
  const bool was_replicated = volume.type == VolumeType::replicate;
  volume.type = counts.replica > 1 ? VolumeType::replicate : VolumeType::distribute;
  volume.replica = counts.replica;
  volume.arbiter = counts.arbiter;
  const bool is_replicated = volume.type == VolumeType::replicate;
  if (is_replicated != was_replicated)
    set_option(record, "performance.client-io-threads", is_replicated ? "off" : "on");
}

Outcome<Change> add_class_bricks(ClusterState& state, VolumeRecord& record,
                                 const AddBricks& command) {
  Volume& volume = record.volume;
  TRY(const Geometry geometry, geometry_for_new_bricks(volume, command));
  Volume added = volume;
  added.bricks = with_new_ids(volume, command.bricks);
  for (Brick& brick : added.bricks) {
    brick.storage_class = label_for(command.class_name);
    brick.geometry = geometry;
  }
  const std::vector<Brick> bricks = added.bricks;
  adopt_first_geometry(added);
  TRY_VOID(check_counts(added));
  TRY_VOID(check_lengths(volume, bricks));
  if (!command.force) TRY_VOID(check_order(added, group_size(added), bricks));
  TRY_VOID(check_places(state, command.node_names, bricks));
  insert_bricks(volume, bricks, 0);
  adopt_first_geometry(volume);
  finish_change(record);
  return Change{.volumes = {volume.name}};
}

std::unexpected<CommandError> refuse_replica_change(const Volume& volume) {
  return refuse(fmt::format(
      "the replica count cannot change while volume {} has several geometries. Add a class with "
      "the new count, and move the files there",
      volume.name));
}

/// Turns a command without a class into one for `default`, on a volume with several geometries.
Outcome<AddBricks> for_default_class(const Volume& volume, AddBricks command) {
  const Geometry geometry = geometry_of(volume, *first_of_class(volume, default_class));
  if (command.replica != 0 &&
      (command.replica != geometry.replica || command.arbiter > geometry.arbiter))
    return refuse_replica_change(volume);
  command.class_name = default_class;
  return command;
}

// --- remove-brick -------------------------------------------------------------------------------

std::string kind_text(const Volume& volume, const Brick& brick) {
  if (volume.stripe > 1) return "stripe";
  return geometry_of(volume, brick).type == VolumeType::disperse ? "disperse" : "replica";
}

// Returns how many bricks each subvolume loses, or 0 if whole subvolumes are removed.
Outcome<std::size_t> loss_of_each(const Volume& volume, const RemoveBricks& command) {
  if (has_several_geometries(volume)) {
    for (const std::string& name : command.bricks)
      if (const Brick* brick = find_brick(volume, name);
          brick != nullptr && command.replica > 0 &&
          command.replica != geometry_of(volume, *brick).replica)
        return refuse_replica_change(volume);
    return 0;
  }
  const std::size_t size = group_size(volume), given = command.bricks.size();
  if (volume.stripe > 1 && command.replica > 0 && command.replica != volume.replica) {
    return refuse(
        "not supported yet: changing the replica count of a striped volume; make a new volume and "
        "copy the files");
  }
  if (command.replica > 0 && volume.type == VolumeType::replicate) {
    const std::uint32_t now = volume.replica, wanted = command.replica;
    if (wanted > now) {
      return refuse(
          fmt::format("given replica count ({}) option is more than volume {}'s replica count ({})",
                      wanted, volume.name, now));
    }
    if (wanted < now) {
      const std::size_t needed = (volume.bricks.size() / size) * (now - wanted);
      if (given % needed == 0) return now - wanted;
      return refuse(
          fmt::format("need {}(xN) bricks for reducing replica count of the volume from {} to {}",
                      needed, now, wanted));
    }
    if (given % size != 0) {
      return refuse(
          fmt::format("number of bricks provided ({0}) is not valid. need at least {1} (or {1}xN)",
                      given, size));
    }
  }
  if (volume.type != VolumeType::distribute && volume.bricks.size() == size) {
    return refuse(fmt::format(
        "Removing bricks from {} configuration is not allowed{}",
        volume.type == VolumeType::replicate ? "replicate" : "disperse",
        volume.type == VolumeType::replicate ? " without reducing replica count explicitly." : ""));
  }
  if (given % size != 0) {
    return refuse(fmt::format("Remove brick incorrect brick count of {} for {} {}", given,
                              kind_text(volume, volume.bricks.front()), size));
  }
  return 0;
}

bool is_named(const RemoveBricks& command, const Brick& brick) {
  return std::ranges::find(command.bricks, brick_name(brick)) != command.bricks.end();
}

Outcome<Void> check_groups(const Volume& volume, const RemoveBricks& command, std::size_t loss) {
  for (const std::span<const Brick> group : brick_groups(volume)) {
    const auto lost = static_cast<std::size_t>(
        std::ranges::count_if(group, [&](const Brick& brick) { return is_named(command, brick); }));
    if (loss == 0 && lost != 0 && lost != group.size())
      return refuse(
          fmt::format("Bricks not from same subvol for {}", kind_text(volume, group.front())));
    if (loss != 0 && lost != loss)
      return refuse(fmt::format("Remove exactly {} brick(s) from each subvolume.", loss));
    const bool keeps_arbiter = volume.arbiter > 0 && !is_named(command, group.back());
    if (loss != 0 && keeps_arbiter) {
      return refuse(
          "Remove arbiter brick(s) only when converting from arbiter to replica 2 "
          "subvolume.");
    }
  }
  return Void{};
}

void forget_bricks(VolumeRecord& record, const RemoveBricks& command) {
  for (const std::string& name : command.bricks) record.brick_extras.erase(name);
  std::erase_if(record.volume.bricks, [&](const Brick& brick) { return is_named(command, brick); });
}

// One thin-arbiter brick serves all replica sets.
void fit_thin_arbiters(Volume& volume) {
  if (volume.thin_arbiters.empty()) return;
  const Brick one = volume.thin_arbiters.front();
  volume.thin_arbiters.assign(volume.bricks.size() / group_size(volume), one);
}

// --- A new host name ----------------------------------------------------------------------------

bool is_renamed(const RenameHost& command, const Brick& brick) {
  return brick.node == command.node && brick.host == command.from &&
         (command.path.empty() || brick.path == command.path);
}

/// errors  another command has removed or replaced one of the partners
Outcome<Void> check_partners(const Volume& volume, const std::vector<std::string>& partners) {
  for (const std::string& name : partners)
    if (find_brick(volume, name) == nullptr)
      return refuse(
          fmt::format("another command has just given up brick {} of the same set; wait for "
                      "self-heal, and try again",
                      name));
  return Void{};
}

/// Returns whether the volume has changed.
Outcome<bool> rename_in_volume(VolumeRecord& record, const RenameHost& command) {
  bool is_changed = false;
  for (Brick& brick : record.volume.bricks) {
    if (!is_renamed(command, brick)) continue;
    if (brick.is_decommissioned)
      return refuse(
          fmt::format("brick {} is being removed; commit or stop that first", brick_name(brick)));
    auto extras = record.brick_extras.extract(brick_name(brick));
    brick.host = command.to;
    TRY_VOID(check_lengths(record.volume, {brick}));
    if (extras) record.brick_extras[brick_name(brick)] = std::move(extras.mapped());
    is_changed = true;
  }
  if (is_changed) ++record.volume.version;
  return is_changed;
}

Outcome<Void> rename_in_snapshot(Snapshot& snapshot, const RenameHost& command) {
  if (snapshot.phase == SnapshotPhase::capturing)
    return refuse(
        fmt::format("{} is still being created; try again when it has ended", snapshot.name));
  for (std::vector<Brick>* bricks : {&snapshot.origin.bricks, &snapshot.new_bricks})
    for (Brick& brick : *bricks) {
      if (!is_renamed(command, brick)) continue;
      const std::string old_name = brick_name(brick);
      brick.host = command.to;
      for (auto* names :
           {&snapshot.pending_bricks, &snapshot.missing_bricks, &snapshot.stale_bricks})
        if (names->erase(old_name) > 0) names->insert(brick_name(brick));
    }
  return Void{};
}

}  // namespace

Outcome<Change> apply_command(ClusterState& state, const AddBricks& command) {
  const auto found = state.volumes.find(command.volume);
  if (found == state.volumes.end())
    return refuse(fmt::format("Unable to get volinfo for volume name {}", command.volume));
  VolumeRecord& record = found->second;
  Volume& volume = record.volume;
  if (!command.class_name.empty()) return add_class_bricks(state, record, command);
  const bool is_mixed = has_several_geometries(volume);
  // New bricks of the class `default` would take the root away from the other classes.
  if (first_of_class(volume, default_class) == nullptr &&
      (is_mixed || command.replica <= volume.replica))
    return refuse(fmt::format(
        "every brick of volume {0} has a class; give one: 'gluster volume add-brick {0} class NAME "
        "BRICK ...'",
        volume.name));
  if (is_mixed) {
    TRY(const AddBricks classed, for_default_class(volume, command));
    return add_class_bricks(state, record, classed);
  }
  TRY(const ReplicaCounts wanted, wanted_counts(volume, command));
  TRY_VOID(check_number(volume, command, wanted));
  TRY_VOID(check_spelling(command.bricks));
  TRY_VOID(check_lengths(volume, command.bricks));
  const bool is_raise = wanted.replica > volume.replica;
  const std::size_t added_per_set = is_raise ? wanted.replica - volume.replica : 0;
  Volume grown = volume;
  insert_bricks(grown, with_new_ids(volume, command.bricks), added_per_set);
  const std::size_t group = is_raise ? wanted.replica : group_size(volume);
  if (!command.force) {
    // The placement of existing subvolumes was accepted earlier and is not checked again.
    TRY_VOID(check_order(volume, group, is_raise ? grown.bricks : command.bricks));
  }
  TRY_VOID(check_places(state, command.node_names, command.bricks));
  volume.bricks = std::move(grown.bricks);
  if (is_raise) set_replica(record, wanted);
  fit_thin_arbiters(volume);
  finish_change(record);
  return Change{.volumes = {volume.name}};
}

Outcome<Change> apply_command(ClusterState& state, const RemoveBricks& command) {
  TRY(VolumeRecord* const record, get_mutable(state, command.volume));
  Volume& volume = record->volume;
  TRY_VOID(check_partners(volume, command.partners));
  TRY(const std::size_t loss, loss_of_each(volume, command));
  if (command.bricks.size() >= volume.bricks.size())
    return refuse("Deleting all the bricks of the volume is not allowed");
  for (const std::string& name : command.bricks) {
    if (find_brick(volume, name) == nullptr)
      return refuse(fmt::format("Incorrect brick {} for volume {}", name, volume.name));
  }
  TRY_VOID(check_groups(volume, command, loss));
  VolumeRecord shrunk = *record;
  forget_bricks(shrunk, command);
  TRY_VOID(check_named_classes_stay(shrunk.volume));
  TRY_VOID(check_root_class_stays(volume, shrunk.volume));
  *record = std::move(shrunk);
  adopt_first_geometry(volume);
  if (loss > 0) set_replica(*record, {.replica = command.replica});
  fit_thin_arbiters(volume);
  finish_change(*record);
  return Change{.volumes = {volume.name}};
}

Outcome<Change> apply_command(ClusterState& state, const Decommission& command) {
  TRY(VolumeRecord* const record, get_mutable(state, command.volume));
  Volume& volume = record->volume;
  for (const std::string& name : command.bricks) {
    const auto brick =
        std::ranges::find(volume.bricks, name, [](const Brick& one) { return brick_name(one); });
    if (brick == volume.bricks.end())
      return refuse(fmt::format("Incorrect brick {} for volume {}", name, volume.name));
    brick->is_decommissioned = command.is_on;
  }
  ++volume.version;
  return Change{.volumes = {volume.name}};
}

Outcome<Change> apply_command(ClusterState& state, const ReplaceBrick& command) {
  TRY(VolumeRecord* const record, get_mutable(state, command.volume));
  Volume& volume = record->volume;
  TRY_VOID(check_partners(volume, command.partners));
  const bool is_reset = brick_name(command.target) == command.source;
  const Brick* source = find_brick(volume, command.source);
  if (!is_reset && !(source != nullptr ? geometry_of(volume, *source).is_redundant()
                                       : has_redundant_sets(volume))) {
    return refuse(
        "replace-brick is not permitted on distribute only volumes. Please use add-brick "
        "and remove-brick operations instead.");
  }
  if (volume.status != VolumeStatus::started)
    return refuse(fmt::format("volume: {} is not started", volume.name));
  const auto old = std::ranges::find(volume.bricks, command.source,
                                     [](const Brick& brick) { return brick_name(brick); });
  if (old == volume.bricks.end()) {
    return refuse(
        fmt::format("brick: {} does not exist in volume: {}", command.source, volume.name));
  }
  TRY_VOID(check_spelling({command.target}));
  TRY_VOID(check_lengths(volume, {command.target}));
  if (!is_reset) TRY_VOID(check_places(state, command.node_names, {command.target}));
  record->brick_extras.erase(command.source);
  Brick target = command.target;
  target.id = old->id;
  target.storage_class = old->storage_class;
  target.geometry = old->geometry;
  *old = std::move(target);
  ++volume.version;
  return Change{.volumes = {volume.name}};
}

Outcome<Change> apply_command(ClusterState& state, const RenameHost& command) {
  const auto is_affected = [&](const Brick& brick) { return is_renamed(command, brick); };
  ClusterState next = state;
  Change change;
  for (auto& [name, record] : next.volumes) {
    TRY(const bool is_changed, rename_in_volume(record, command));
    if (is_changed) change.volumes.push_back(name);
  }
  for (Shared<Snapshot>& snapshot : next.snapshot_catalog.list) {
    if (std::ranges::none_of(involved_bricks(*snapshot), is_affected)) continue;
    TRY_VOID(rename_in_snapshot(snapshot.edit(), command));
    change.snapshots = true;
  }
  for (auto& [volume, spares] : next.settings.spares)
    for (Brick& spare : spares) {
      if (!is_affected(spare)) continue;
      spare.host = command.to;
      change.settings = true;
    }
  state = std::move(next);
  return change;
}

}  // namespace ashlar::glusterd
