// Decides which brick processes and self-heal daemons of snapshots run on this node.
#include "glusterd/snapshots/processes.h"

#include <algorithm>
#include <vector>

#include "glusterd/services/self_heal.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/snapshot_bricks.h"
#include "glusterd/store/file_ops.h"
#include "protocol/heal.h"
#include "protocol/recovery/record.h"

namespace ashlar::glusterd {
namespace {

/// Whether the brick's heal index has an entry, or the brick is unverified. Blocks.
bool has_heal_work(const std::string& brick) {
  const std::string indices = brick + "/.glusterfs/indices/";
  for (const char* index : {"xattrop", "dirty"}) {
    const Result<std::vector<std::string>> names = list_directory(indices + index);
    if (!names) return true;
    if (std::ranges::any_of(*names, [](const auto& name) { return Gfid::parse(name).has_value(); }))
      return true;
  }
  const Result<BrickXattrs> xattrs = BrickXattrs::of_root(brick);
  if (!xattrs) return true;
  const auto record =
      read_recovery_record(*xattrs, AT_FDCWD, (indices + RecoveryRecord::file_name).c_str());
  return record && record->is_unverified;
}

/// Whether the daemon's last sweep of that brick's index has ended without healing anything.
/// Suspends.
bool has_swept_in_vain(ServiceProcess& healer, std::size_t set, std::size_t member) {
  const Result<nlohmann::json> answer =
      healer.ask(msg::xlator_op, {{"action", "heal"}, {"op", static_cast<int>(HealOp::statistics)}},
                 std::chrono::seconds(2));
  const std::vector<nlohmann::json> sets = list_in(answer.value_or(nullptr), "groups");
  if (set >= sets.size() || !sets[set].is_array() || member >= sets[set].size()) return false;
  const std::vector<nlohmann::json> crawls = list_in(sets[set][member], "crawls");
  return !crawls.empty() && !flag_in(crawls.back(), "in_progress") &&
         number_in(crawls.back(), "healed") == 0;
}

}  // namespace

std::vector<std::size_t> SnapshotProcesses::local_copies(const Snapshot& snapshot) const {
  std::vector<std::size_t> indices;
  const std::vector<Brick>& bricks = snapshot.origin.bricks;
  for (std::size_t i = 0; i < bricks.size(); ++i)
    if (bricks_.is_local(bricks[i]) && has_captured(snapshot, bricks[i])) indices.push_back(i);
  return indices;
}

ProcessSpecs SnapshotProcesses::brick_specs(const Snapshot& snapshot) {
  const Volume volume = snapshot_volume(cluster_.state(), snapshot);
  ProcessSpecs specs;
  for (const std::size_t index : local_copies(snapshot)) {
    const Brick& brick = volume.bricks[index];
    const auto launch = [this, volume, brick,
                         id = snapshot.id](ServiceProcess& process) -> Outcome<Void> {
      TRY_VOID(bricks_.launch(process, volume, brick, false));
      healed_.erase(id);  // a brick that starts may find that it is unverified
      wake();
      return Void{};
    };
    specs[brick.path] = {.names = names_of_brick(settings_, volume, brick),
                         .revision = brick.host,
                         .launch = launch};
  }
  return specs;
}

ProcessSpec SnapshotProcesses::healer_spec(const Snapshot& snapshot) const {
  const std::string name = snapshot_volume_name(snapshot);
  return {.names = names_of_healer(settings_, name),
          .launch = [this, name](ServiceProcess& healer) {
            return or_refuse(healer.run(
                self_heal_command_line(settings_, healer.service(), name, cluster_.state().node)));
          }};
}

// A snapshot contains operations that had reached only some bricks. Nothing else changes it, so
// the daemon is not needed once those are healed.
ProcessSpecs SnapshotProcesses::wanted() {
  std::vector<Snapshot> active;  // a copy, because needs_healer() suspends
  for (const Snapshot* snapshot : active_snapshots(cluster_.state(), ""))
    active.push_back(*snapshot);
  std::erase_if(healed_,
                [&](const Gfid& id) { return std::ranges::count(active, id, &Snapshot::id) == 0; });
  ProcessSpecs specs;
  next_check_ = never;
  for (const Snapshot& snapshot : active) {
    ProcessSpecs bricks = brick_specs(snapshot);
    // The daemon starts in a later pass than the bricks, so that its first sweep reaches them.
    const bool is_new = !bricks.empty() && !entries_.contains(bricks.begin()->first);
    specs.merge(bricks);
    if (healed_.contains(snapshot.id)) continue;
    next_check_ = lane_.now() + std::chrono::milliseconds(500);
    if (is_new) continue;
    const auto has_work = [&](std::size_t index) { return needs_healer(snapshot, index); };
    if (std::ranges::any_of(local_copies(snapshot), has_work))
      specs[snapshot_volume_name(snapshot)] = healer_spec(snapshot);
    else
      healed_.insert(snapshot.id);
  }
  return specs;
}

ProcessSpecs SnapshotProcesses::leftovers() {
  ProcessSpecs specs;
  for (const Snapshot& snapshot : cluster_.state().snapshot_catalog.list) {
    specs.merge(brick_specs(snapshot));
    specs[snapshot_volume_name(snapshot)] = healer_spec(snapshot);
  }
  return specs;
}

// In a set that lacks a copy, the index lists for ever what that brick has missed.
bool SnapshotProcesses::needs_healer(const Snapshot& snapshot, std::size_t index) {
  const Volume& origin = snapshot.origin;
  const std::string directory = snapshot_directory(snapshot, origin.bricks[index]);
  const std::optional<HealedPlace> place =
      healed_place_of(origin, brick_name(origin.bricks[index]));
  if (!place || !offload([&] { return has_heal_work(directory); })) return false;
  const Geometry geometry = geometry_of(origin, origin.bricks[index]);
  const auto copies = static_cast<std::size_t>(
      std::ranges::count_if(set_containing(origin, origin.bricks[index]),
                            [&](const Brick& brick) { return has_captured(snapshot, brick); }));
  if (copies == geometry.set_size()) return true;
  const std::shared_ptr<ServiceProcess> healer = find(snapshot_volume_name(snapshot));
  return copies > geometry.data_bricks() &&
         !(healer && has_swept_in_vain(*healer, place->set, place->child));
}

SnapshotProcesses::Status SnapshotProcesses::status(const Snapshot& snapshot,
                                                    const Brick& brick) const {
  const std::string key = snapshot_directory(snapshot, brick);
  const std::shared_ptr<ServiceProcess> process = find(key);
  const bool is_online = process != nullptr && process->is_online();
  const bool is_healing =
      !healed_.contains(snapshot.id) || entries_.contains(snapshot_volume_name(snapshot));
  return {.process = is_online ? process : nullptr,
          .restarts = restart_facts(key),
          .is_healing = is_online && is_healing};
}

}  // namespace ashlar::glusterd
