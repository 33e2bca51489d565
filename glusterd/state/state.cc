// Command dispatch, and helpers for volume records.
#include "glusterd/state/state.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/options.h"
#include "glusterd/state/apply.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

/// The names of the volumes that have an entry in `by_volume` but do not exist.
std::vector<std::string> orphans_in(const ClusterState& state, const auto& by_volume) {
  std::vector<std::string> volumes;
  for (const auto& [volume, entry] : by_volume)
    if (state.find(volume) == nullptr) volumes.push_back(volume);
  return volumes;
}

}  // namespace

Outcome<Change> ClusterState::apply(const Command& command) {
  // A crash can separate the deletion of a volume from that of its keys. A new volume of the same
  // name must not inherit them.
  const std::vector<std::string> orphaned_before = orphans_in(*this, settings.s3_gateways);
  const std::vector<std::string> tokens_before = orphans_in(*this, settings.provisioners);
  const std::vector<std::string> grants_before = orphans_in(*this, settings.access.grants);
  TRY_VOID(check_transport_is_secure(*this, command));
  TRY(Change change,
      std::visit([this](const auto& one) { return apply_command(*this, one); }, command));
  if (drop_used_spares(*this)) change.settings = true;
  const auto drop_orphans = [&](auto& by_volume, const std::vector<std::string>& before) {
    for (const std::vector<std::string>& orphaned : {before, orphans_in(*this, by_volume)})
      for (const std::string& volume : orphaned)
        if (by_volume.erase(volume) > 0) change.settings = true;
  };
  drop_orphans(settings.s3_gateways, orphaned_before);
  drop_orphans(settings.provisioners, tokens_before);
  drop_orphans(settings.access.grants, grants_before);
  return change;
}

void Change::add(const Change& other) {
  for (const std::string& name : other.volumes)
    if (std::ranges::find(volumes, name) == volumes.end()) volumes.push_back(name);
  cluster_options = cluster_options || other.cluster_options;
  identity = identity || other.identity;
  peers = peers || other.peers;
  snapshots = snapshots || other.snapshots;
  settings = settings || other.settings;
}

const VolumeRecord* ClusterState::find(std::string_view volume) const {
  const auto found = volumes.find(std::string(volume));
  return found == volumes.end() ? nullptr : &found->second;
}

Outcome<const VolumeRecord*> ClusterState::get(std::string_view volume) const {
  const VolumeRecord* record = find(volume);
  if (record == nullptr) return refuse(fmt::format("Volume {} does not exist", volume));
  return record;
}

std::vector<Brick> ClusterState::local_directories(const Gfid& volume_id) const {
  std::vector<Brick> found;
  for (const auto& [name, record] : volumes) {
    if (record.volume.id != volume_id) continue;
    for (const std::vector<Brick>& bricks : {record.volume.bricks, settings.spares_of(name)})
      for (const Brick& brick : bricks)
        if (brick.node == node) found.push_back(brick);
  }
  return found;
}

std::string brick_name(const Brick& brick) { return brick.host + ":" + brick.path; }

std::string brick_file_name(const Brick& brick) {
  std::string path = brick.path;
  std::ranges::replace(path, '/', '-');
  return brick.host + ":" + path;
}

void set_option(VolumeRecord& record, const std::string& key, const std::string& value) {
  if (!record.volume.options.contains(key)) {
    record.option_order.insert(record.option_order.begin(), key);
  }
  record.volume.options[key] = value;
}

void drop_option(VolumeRecord& record, const std::string& key) {
  record.volume.options.erase(key);
  std::erase(record.option_order, key);
}

void update_op_versions(VolumeRecord& record) {
  Volume& volume = record.volume;
  volume.op_version = 2;
  volume.client_op_version = has_type(volume, VolumeType::disperse) ? 30600 : 2;
  for (const auto& [key, value] : volume.options) {
    if (is_user_key(key)) continue;
    const VolumeOption* option = find_option(key);
    if (option == nullptr) continue;  // an unknown key from a GlusterFS release sets no minimum
    volume.op_version = std::max(volume.op_version, option->op_version);
    if (option->is_for_clients) {
      volume.client_op_version = std::max(volume.client_op_version, option->op_version);
    }
  }
  volume.op_version = std::max(volume.op_version, volume.client_op_version);
}

void finish_change(VolumeRecord& record) {
  ++record.volume.version;
  update_op_versions(record);
}

const Brick* find_brick(const Volume& volume, std::string_view name) {
  for (const Brick& brick : volume.bricks)
    if (brick_name(brick) == name) return &brick;
  return nullptr;
}

bool keeps_deletions(const Volume& volume) {
  const auto days = volume.options.find("features.recycle-days");
  return days != volume.options.end() && option_text::parse_int(days->second).value_or(0) != 0;
}

}  // namespace ashlar::glusterd
