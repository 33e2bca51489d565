// State transitions of volume create, start, stop and delete, and of the reset of the node's UUID.
#include <fmt/format.h>

#include <algorithm>

#include "glusterd/state/apply.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

/// errors  the texts of GlusterFS 5, where it has one for the case
Outcome<Void> check_stripe(const Volume& volume) {
  constexpr std::uint32_t width_max = 31;
  if (volume.stripe > width_max)
    return refuse(fmt::format("stripe count {}: give 2 to {}", volume.stripe, width_max));
  if (volume.type == VolumeType::disperse)
    return refuse("striped-dispersed volume is not supported");
  if (volume.arbiter > 0 || !volume.thin_arbiters.empty())
    return refuse("striped volumes with an arbiter are not supported; use replica 2 or 3 without");
  const std::size_t size = group_size(volume);
  if (volume.bricks.size() % size == 0) return Void{};
  return refuse(fmt::format(
      "number of bricks ({}) is not a multiple of stripe count ({}) times replica count ({})",
      volume.bricks.size(), volume.stripe, size / volume.stripe));
}

}  // namespace

Outcome<Void> check_counts(const Volume& volume) {
  if (volume.bricks.empty()) return refuse("No bricks specified");
  TRY_VOID(check_spelling(volume.bricks));
  const std::size_t size = group_size(volume);
  if (volume.type == VolumeType::replicate && size < 2) {
    return refuse("replica count should be greater than 1");
  }
  if (volume.arbiter > 0 && (volume.replica != 3 || volume.arbiter != 1)) {
    return refuse("For arbiter configuration, replica count must be 3 and arbiter count must be 1");
  }
  if (!volume.thin_arbiters.empty()) {
    if (volume.type != VolumeType::replicate || volume.replica != 2)
      return refuse("a thin arbiter needs replica count 2");
    TRY_VOID(check_spelling(volume.thin_arbiters));
    if (const std::string name = brick_name(volume.thin_arbiters.front());
        find_brick(volume, name) != nullptr)
      return refuse(fmt::format("{} is given as a brick and as the thin arbiter", name));
  }
  if (volume.type == VolumeType::disperse &&
      (volume.disperse < 3 || volume.redundancy < 1 || 2 * volume.redundancy >= volume.disperse)) {
    return refuse(fmt::format(
        "redundancy must be greater than or equal to 1 and less than {} for a disperse {} volume",
        (volume.disperse + 1) / 2, volume.disperse));
  }
  if (volume.stripe > 1) TRY_VOID(check_stripe(volume));
  if (volume.bricks.size() % size != 0 && !volume.thin_arbiters.empty())
    return refuse(fmt::format(
        "number of bricks is not a multiple of replica count. Give pairs of bricks and one more "
        "path, because the last one is the thin arbiter (here {})",
        brick_name(volume.thin_arbiters.front())));
  if (volume.bricks.size() % size != 0) {
    const bool is_replicate = volume.type == VolumeType::replicate;
    return refuse(fmt::format("number of bricks is not a multiple of {} count",
                              is_replicate ? "replica" : "disperse"));
  }
  return Void{};
}

Outcome<Void> check_volume_name(const std::string& name) {
  const auto is_allowed = [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '-' ||
           c == '_';
  };
  // The CLI validates the name too. This check covers other programs that use the socket.
  if (name.empty() || name.front() == '-' || name == "all" ||
      !std::ranges::all_of(name, is_allowed)) {
    return refuse(fmt::format("\"{}\" cannot be the name of a volume.", name));
  }
  return Void{};
}

Outcome<Change> check_create(const ClusterState& state, const CreateVolume& command) {
  const Volume& volume = command.volume;
  TRY_VOID(check_volume_name(volume.name));
  if (state.find(volume.name) != nullptr) {
    return refuse(fmt::format("Volume {} already exists", volume.name), 0);
  }
  TRY_VOID(check_lengths(volume, volume.bricks));
  if (!command.force) TRY_VOID(check_order(volume, group_size(volume), volume.bricks));
  TRY_VOID(check_counts(volume));
  TRY_VOID(check_places(state, command.node_names, volume.bricks));
  return Change{.volumes = {volume.name}};
}

Outcome<Change> apply_command(ClusterState& state, const CreateVolume& command) {
  TRY(Change change, check_create(state, command));
  VolumeRecord record{.volume = command.volume};
  Volume& volume = record.volume;
  volume.status = VolumeStatus::created;
  volume.version = 1;
  for (std::size_t i = 0; i < volume.bricks.size(); ++i)
    volume.bricks[i].id = static_cast<std::uint32_t>(i);
  for (Brick& arbiter : volume.thin_arbiters) arbiter.id = volume.replica;
  volume.options.clear();
  set_creation_options(volume);
  // The keys are in the order in which GlusterFS sets them. Each goes to the front of the list.
  for (const std::string_view key :
       {"performance.client-io-threads", "nfs.disable", "transport.address-family",
        "storage.fips-mode-rchecksum", "cluster.granular-entry-heal"}) {
    if (volume.options.contains(std::string(key))) {
      record.option_order.insert(record.option_order.begin(), std::string(key));
    }
  }
  update_op_versions(record);
  state.volumes.emplace(volume.name, std::move(record));
  return change;
}

Outcome<Change> apply_command(ClusterState& state, const StartVolume& command) {
  TRY(VolumeRecord* const record, get_mutable(state, command.volume));
  Volume& volume = record->volume;
  if (volume.status == VolumeStatus::started && !command.force) {
    return refuse(fmt::format("Volume {} already started", volume.name));
  }
  if (volume.status != VolumeStatus::started) ++volume.version;
  volume.status = VolumeStatus::started;
  return Change{.volumes = {volume.name}};
}

Outcome<Change> apply_command(ClusterState& state, const StopVolume& command) {
  TRY(VolumeRecord* const record, get_mutable(state, command.volume));
  Volume& volume = record->volume;
  if (volume.status != VolumeStatus::started && !command.force) {
    return refuse(fmt::format("Volume {} is not in the started state", volume.name));
  }
  if (volume.status == VolumeStatus::started) ++volume.version;
  volume.status = VolumeStatus::stopped;
  return Change{.volumes = {volume.name}};
}

Outcome<Change> apply_command(ClusterState& state, const DeleteVolume& command) {
  TRY(VolumeRecord* const record, get_mutable(state, command.volume));
  if (record->volume.status == VolumeStatus::started) {
    return refuse(fmt::format(
        "Volume {} has been started.Volume needs to be stopped before deletion.", command.volume));
  }
  TRY_VOID(check_has_no_snapshots(state, record->volume));
  const std::vector<Gfid> nodes = command.nodes.empty() ? std::vector{state.node} : command.nodes;
  const bool has_absent_peer = std::ranges::any_of(record->volume.bricks, [&](const Brick& brick) {
    return !brick.node.is_null() && std::ranges::find(nodes, brick.node) == nodes.end();
  });
  if (has_absent_peer) return refuse("Some of the peers are down");
  state.volumes.erase(command.volume);
  const bool had_schedule = state.snapshot_catalog.schedules.erase(command.volume) > 0;
  return Change{.volumes = {command.volume}, .snapshots = had_schedule};
}

Outcome<Change> apply_command(ClusterState& state, const ResetUuid& command) {
  if (!state.volumes.empty()) {
    return refuse("volumes are already present in the cluster. Resetting uuid is not allowed", 0);
  }
  if (!state.peers.empty()) {
    return refuse("peers are already present in the cluster. Resetting uuid is not allowed", 0);
  }
  state.node = command.uuid;
  return Change{.identity = true};
}

}  // namespace ashlar::glusterd
