// Queries on snapshots, and the definition of the volume that serves one.
#include "glusterd/state/snapshot.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "glusterd/state/snapshot_options.h"
#include "glusterd/state/state.h"
#include "volfiles/option_value.h"
#include "volfiles/volfile_names.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

std::uint32_t limit_setting(const KeyValues& options, const char* key, std::uint32_t fallback) {
  const std::string* text = find_value(options, key);
  if (text != nullptr) std::from_chars(text->data(), text->data() + text->size(), fallback);
  return fallback;
}

bool switch_setting(const KeyValues& options, const char* key) {
  const std::string* text = find_value(options, key);
  return text != nullptr && parse_boolean(*text).value_or(false);
}

}  // namespace

const Snapshot* SnapshotCatalog::find(const Gfid& id) const {
  const auto found = std::ranges::find(list, id, &Snapshot::id);
  return found == list.end() ? nullptr : &**found;
}

const Snapshot* SnapshotCatalog::find(std::string_view name) const {
  for (const Snapshot& one : list)
    if (one.phase == SnapshotPhase::complete && one.name == name) return &one;
  return nullptr;
}

std::vector<const Snapshot*> SnapshotCatalog::of(std::string_view volume) const {
  std::vector<const Snapshot*> found;
  for (const Snapshot& one : list)
    if (one.phase == SnapshotPhase::complete && (volume.empty() || one.origin.name == volume))
      found.push_back(&one);
  return found;
}

const Snapshot* SnapshotCatalog::pending_restore(std::string_view volume,
                                                 const Brick& brick) const {
  for (const Snapshot& one : list)
    if (one.phase == SnapshotPhase::restoring && one.origin.name == volume &&
        one.pending_bricks.contains(brick_name(brick)))
      return &one;
  return nullptr;
}

SnapshotSettings::SnapshotSettings(const KeyValues& options)
    : hard_limit(limit_setting(options, snapshot_setting::hard_limit, hard_limit_max)),
      soft_percent(limit_setting(options, snapshot_setting::soft_limit, 90)),
      auto_delete(switch_setting(options, snapshot_setting::auto_delete)),
      activate_on_create(switch_setting(options, snapshot_setting::activate_on_create)) {}

std::uint32_t SnapshotSettings::hard_limit_of(const Volume& volume) const {
  return std::min(hard_limit, volume.snapshots_max);
}

std::uint32_t SnapshotSettings::soft_limit_of(const Volume& volume) const {
  return hard_limit_of(volume) * soft_percent / 100;
}

std::uint32_t snapshot_count(const ClusterState& state, const std::string& volume) {
  const auto inherited = state.snapshots.find(volume);
  return static_cast<std::uint32_t>(state.snapshot_catalog.of(volume).size()) +
         (inherited == state.snapshots.end() ? 0 : inherited->second);
}

bool is_active(const ClusterState& state, const Snapshot& snapshot) {
  const VolumeRecord* origin = state.find(snapshot.origin.name);
  if (snapshot.phase != SnapshotPhase::complete || origin == nullptr) return false;
  return snapshot.is_activated ||
         (snapshot.is_scheduled && is_enabled(origin->volume, "features.uss"));
}

std::vector<const Snapshot*> active_snapshots(const ClusterState& state, std::string_view volume) {
  std::vector<const Snapshot*> found = state.snapshot_catalog.of(volume);
  std::erase_if(found, [&](const Snapshot* one) { return !is_active(state, *one); });
  return found;
}

const Snapshot* snapshot_of_volfile(const ClusterState& state, const VolfileId& id) {
  if (id.snapshot.empty() && state.find(id.volume) != nullptr) return nullptr;
  for (const Snapshot* one : state.snapshot_catalog.of(""))
    if ((one->name == id.snapshot && one->origin.name == id.volume) ||
        snapshot_volume_name(*one) == id.volume)
      return one;
  return nullptr;
}

std::string snapshot_volume_name(const Snapshot& snapshot) {
  std::string name = snapshot.id.text();
  std::erase(name, '-');
  return name;
}

std::string snapshot_directory(const Snapshot& snapshot, const Brick& brick) {
  return fmt::format("{}/.glusterfs/{}/{}", brick.path, snapshot.is_clone() ? "clones" : "snaps",
                     snapshot.id.text());
}

Volume volume_of_copies(const ClusterState& state, const Snapshot& snapshot) {
  Volume volume = snapshot.origin;
  volume.snapshot = snapshot.name;
  volume.parent = volume.name;
  volume.status = is_active(state, snapshot) ? VolumeStatus::started : VolumeStatus::stopped;
  for (Brick& brick : volume.bricks) brick.path = snapshot_directory(snapshot, brick);
  if (const VolumeRecord* origin = state.find(volume.name)) {
    volume.username = origin->volume.username;
    volume.password = origin->volume.password;
    volume.options = origin->volume.options;
  }
  std::erase_if(volume.options, [](const auto& one) { return !follows_origin(one.first); });
  volume.options["performance.delegations"] = "off";
  if (snapshot.is_sharded) volume.options["features.shard"] = "on";
  return volume;
}

Volume snapshot_volume(const ClusterState& state, const Snapshot& snapshot) {
  Volume volume = volume_of_copies(state, snapshot);
  volume.options.merge(reading_options(state, snapshot));
  // A snapshot has the id of its origin, so its processes would change that volume's record.
  volume.thin_arbiters.clear();
  return volume;
}

bool is_stored_in(const Volume& volume, const Volume& origin) {
  return std::ranges::any_of(volume.bricks, [&](const Brick& inner) {
    return std::ranges::any_of(origin.bricks, [&](const Brick& outer) {
      return inner.node == outer.node && inner.path.starts_with(outer.path + "/.glusterfs/clones/");
    });
  });
}

}  // namespace ashlar::glusterd
