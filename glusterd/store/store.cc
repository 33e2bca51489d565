// Writes configuration changes to the working directory, in an order that survives a crash.
#include "glusterd/store/store.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <ctime>

#include "glusterd/state/state_text.h"
#include "glusterd/store/checksum.h"
#include "glusterd/store/georep_file.h"
#include "glusterd/store/quota_file.h"
#include "glusterd/store/volfile_set.h"
#include "glusterd/store/volume_text.h"

namespace ashlar::glusterd {
namespace {

// The store's own names in trash/. It must not remove any other name there.
constexpr std::string_view new_prefix = "new.";
constexpr std::string_view deleted_suffix = ".deleted";

std::string checksum_text(std::string_view info) {
  return fmt::format("info={}\n", info_checksum(info));
}

/// A brick keeps its port when its host gets another name.
void follow_renamed_hosts(BrickPorts& ports, const Volume& volume, const Gfid& node) {
  for (const Brick& brick : volume.bricks) {
    if (brick.node != node || ports.contains({volume.name, brick_name(brick)})) continue;
    const auto former = std::ranges::find_if(ports, [&](const auto& one) {
      const auto& [its_volume, its_brick] = one.first;
      return its_volume == volume.name && its_brick.ends_with(':' + brick.path) &&
             find_brick(volume, its_brick) == nullptr;
    });
    if (former != ports.end()) ports[{volume.name, brick_name(brick)}] = former->second;
  }
}

}  // namespace

std::uint16_t Store::port_of(const std::string& volume, const Brick& brick) const {
  const auto found = ports_.find({volume, brick_name(brick)});
  return found == ports_.end() ? 0 : found->second;
}

Result<Void> Store::save(const ClusterState& after, const Change& change) {
  // The first write is the commit point. Each command changes only one of these parts, except that
  // one may change the identity and the options; the new identity alone is still a valid
  // configuration. A restore is committed by the volume's `info`; see load_snapshot_catalog().
  if (change.identity) TRY_VOID(save_identity(after));
  if (change.cluster_options) TRY_VOID(save_options(after));
  if (change.peers) TRY_VOID(save_peers(after));
  if (change.snapshots) TRY_VOID(catalog_files_.save(after));
  if (change.snapshots) TRY_VOID(remove_snapshots(after));
  for (const std::string& name : change.volumes) TRY_VOID(save_volume(after, name));
  if (change.settings) TRY_VOID(save_settings(after));
  return Void{};
}

Result<Void> Store::save_identity(const ClusterState& state) {
  return replace_file(
      disk_, path("glusterd.info"),
      fmt::format("UUID={}\noperating-version={}\n", state.node.text(), state.op_version));
}

Result<Void> Store::save_options(const ClusterState& state) {
  KeyValues pairs = state.options;
  pairs.emplace_back("global-option-version", std::to_string(state.options_version));
  return replace_file(disk_, path("options"), print_key_values(pairs));
}

// In a pool these files serve only administrators and a GlusterFS that takes the directory over.
Result<Void> Store::save_peers(const ClusterState& state) {
  std::vector<std::string> wanted;
  for (const Peer& peer : state.peers) {
    KeyValues pairs = {{"uuid", peer.uuid.text()}, {"state", std::to_string(peer.state)}};
    for (std::size_t i = 0; i < peer.hostnames.size(); ++i)
      pairs.emplace_back(fmt::format("hostname{}", i + 1), peer.hostnames[i]);
    wanted.push_back(peer.uuid.text());
    TRY_VOID(replace_file(disk_, path("peers/" + wanted.back()), print_key_values(pairs)));
  }
  TRY(const std::vector<std::string> names, list_directory(path("peers")));
  for (const std::string& name : names)
    if (std::ranges::find(wanted, name) == wanted.end())
      TRY_VOID(disk_.remove_file(path("peers/" + name)));
  return Void{};
}

Result<Void> Store::remove_snapshots(const ClusterState& state) {
  TRY(const std::vector<std::string> names, list_directory(path("snaps")));
  for (const std::string& name : names) {
    if (!state.deleted_snapshots.contains(name)) continue;
    const std::string trash_path = path(fmt::format("trash/{}.snapshot{}", name, deleted_suffix));
    TRY_VOID(disk_.rename(path("snaps/" + name), trash_path));
    TRY_VOID(disk_.sync_directory(path("snaps")));
    TRY_VOID(remove_tree(disk_, trash_path));
  }
  return Void{};
}

Result<Void> Store::save_volume(const ClusterState& state, const std::string& name) {
  const VolumeRecord* record = state.find(name);
  stale_volfiles_.erase(name);
  if (record == nullptr && !is_directory(volume_path(name))) return Void{};
  if (record == nullptr) return delete_volume(name);
  stale_volfiles_.insert(name);
  if (is_directory(volume_path(name))) return update_volume(state, *record);
  return create_volume(state, *record);
}

Result<Void> Store::create_volume(const ClusterState& state, const VolumeRecord& record) {
  const std::string& name = record.volume.name;
  const std::string fresh = path("trash/" + std::string(new_prefix) + name);
  const std::string info = print_volume_info(record);
  const auto build = [&]() -> Result<Void> {
    TRY_VOID(remove_tree(ops_, fresh));
    TRY_VOID(ops_.make_directory(fresh, 0755));
    TRY_VOID(ops_.make_directory(fresh + "/bricks", 0755));
    TRY_VOID(write_bricks(record, fresh, false));
    TRY_VOID(ops_.sync_directory(fresh + "/bricks"));
    TRY_VOID(save_quota_limits(ops_, record, fresh));
    TRY_VOID(save_georep(ops_, record, fresh));
    TRY_VOID(ops_.write_file(fresh + "/info", info, 0600));
    TRY_VOID(ops_.write_file(fresh + "/node_state.info", initial_node_state(), 0600));
    TRY_VOID(ops_.write_file(fresh + "/snapd.info", "snapd-port=0\n", 0600));
    for (const auto& [file, text] : make_volfiles(record.volume, state.node, home_))
      TRY_VOID(ops_.write_file(fmt::format("{}/{}", fresh, file), text, 0600));
    TRY_VOID(ops_.write_file(fresh + "/cksum", checksum_text(info), 0600));
    TRY_VOID(ops_.sync_directory(fresh));
    return ops_.rename(fresh, volume_path(name));
  };
  if (Result<Void> built = build(); !built) {
    if (const Result<Void> removed = remove_tree(ops_, fresh); !removed)
      log_.warning(
          "cannot remove an incomplete volume directory: {}; glusterd removes it at its next start",
          describe(removed.error()));
    return built;
  }
  stale_volfiles_.erase(name);
  if (const Result<Void> synced = ops_.sync_directory(path("vols")); !synced)
    log_.error("volume {} may be lost in a power failure: {}", name, describe(synced.error()));
  return Void{};
}

Result<Void> Store::update_volume(const ClusterState& state, const VolumeRecord& record) {
  const std::string directory = volume_path(record.volume.name);
  const std::string info = print_volume_info(record);
  follow_renamed_hosts(ports_, record.volume, state.node);
  TRY_VOID(write_bricks(record, directory, true));
  TRY_VOID(save_quota_limits(ops_, record, directory));
  TRY_VOID(save_georep(ops_, record, directory));
  TRY_VOID(ops_.write_file(directory + "/info.tmp", info, 0600));
  TRY_VOID(ops_.rename(directory + "/info.tmp", directory + "/info"));
  // The change is now committed. A failure below does not undo it.
  if (const Result<Void> synced = ops_.sync_directory(directory); !synced)
    log_.error("the change of volume {} may be lost in a power failure: {}", record.volume.name,
               describe(synced.error()));
  if (const Result<Void> derived = write_derived(state, record, info); !derived)
    log_.error("cannot update the volfiles of volume {}: {}; glusterd serves them from memory",
               record.volume.name, describe(derived.error()));
  return Void{};
}

Result<Void> Store::write_derived(const ClusterState& state, const VolumeRecord& record,
                                  const std::string& info) {
  const std::string directory = volume_path(record.volume.name);
  stale_volfiles_.insert(record.volume.name);
  const VolfileSet files = make_volfiles(record.volume, state.node, home_);
  for (const auto& [file, text] : files) {
    const std::string target = fmt::format("{}/{}", directory, file);
    if (const Result<std::string> there = read_file(target); there && *there == text) continue;
    TRY_VOID(ops_.write_file(target + ".tmp", text, 0600));
    TRY_VOID(ops_.rename(target + ".tmp", target));
  }
  TRY_VOID(remove_stale_volfiles(record, files));
  stale_volfiles_.erase(record.volume.name);
  TRY_VOID(remove_stale_bricks(record));
  return replace_file(ops_, directory + "/cksum", checksum_text(info));
}

// GETSPEC serves whatever file exists, so the volfile of a transport or daemon that is no longer in
// use must be removed. Quota crawler volfiles, which GlusterFS creates on demand, are left alone.
Result<Void> Store::remove_stale_volfiles(const VolumeRecord& record,
                                          const std::map<std::string, std::string>& wanted) {
  const std::string directory = volume_path(record.volume.name);
  const std::string crawler = record.volume.name + ".client.";
  TRY(const std::vector<std::string> names, list_directory(directory));
  for (const std::string& name : names) {
    if (!name.ends_with(".vol") || wanted.contains(name) || name.starts_with(crawler)) continue;
    TRY_VOID(ops_.remove_file(fmt::format("{}/{}", directory, name)));
  }
  return Void{};
}

// Removes the files and ports of bricks that have left the volume.
Result<Void> Store::remove_stale_bricks(const VolumeRecord& record) {
  const std::string directory = volume_path(record.volume.name) + "/bricks";
  std::vector<std::string> wanted;
  for (const auto* bricks : {&record.volume.bricks, &record.volume.thin_arbiters})
    for (const Brick& brick : *bricks) wanted.push_back(brick_file_name(brick));
  TRY(const std::vector<std::string> names, list_directory(directory));
  for (const std::string& name : names) {
    if (std::ranges::find(wanted, name) == wanted.end())
      TRY_VOID(ops_.remove_file(fmt::format("{}/{}", directory, name)));
  }
  std::erase_if(ports_, [&](const auto& port) {
    return port.first.first == record.volume.name &&
           find_brick(record.volume, port.first.second) == nullptr;
  });
  return Void{};
}

Result<Void> Store::write_bricks(const VolumeRecord& record, const std::string& directory,
                                 bool only_missing) {
  const auto write = [&](const Brick& brick, const std::string& text) -> Result<Void> {
    const std::string file = directory + "/bricks/" + brick_file_name(brick);
    if (only_missing) {
      if (const Result<std::string> there = read_file(file); there && *there == text) return Void{};
      return replace_file(ops_, file, text);
    }
    return ops_.write_file(file, text, 0600);
  };
  for (const Brick& brick : record.volume.bricks) {
    TRY_VOID(write(brick, print_brick(record, brick, port_of(record.volume.name, brick))));
  }
  for (std::size_t i = 0; i < record.volume.thin_arbiters.size(); ++i)
    TRY_VOID(write(record.volume.thin_arbiters[i], print_thin_arbiter(record, i)));
  return Void{};
}

Result<Void> Store::delete_volume(const std::string& name) {
  const std::string trash_path = path("trash/" + name + std::string(deleted_suffix));
  TRY_VOID(remove_tree(ops_, trash_path));
  TRY_VOID(ops_.rename(volume_path(name), trash_path));
  std::erase_if(ports_, [&](const auto& port) { return port.first.first == name; });
  const auto finish = [&]() -> Result<Void> {
    TRY_VOID(ops_.sync_directory(path("vols")));
    TRY_VOID(ops_.sync_directory(path("trash")));
    return remove_tree(ops_, trash_path);
  };
  if (const Result<Void> finished = finish(); !finished)
    log_.warning("volume {} is deleted, but its files remain in trash/ until glusterd restarts: {}",
                 name, describe(finished.error()));
  return Void{};
}

Result<Void> Store::set_aside(const ClusterState& state, const std::vector<std::string>& volumes,
                              std::int64_t time_s) {
  std::string target;
  do {
    target = path(
        fmt::format("pool/left/{:%Y%m%d-%H%M%S}", fmt::gmtime(static_cast<std::time_t>(time_s++))));
  } while (is_directory(target));
  for (const std::string& directory : {path("pool"), path("pool/left"), target, target + "/vols"})
    TRY_VOID(disk_.make_directory(directory, 0700));
  TRY_VOID(disk_.write_file(target + "/snapshots.json", encode(state.snapshot_catalog), 0600));
  const auto aside = [&](const std::string& name) { return target + "/vols/" + name; };
  const auto move_all = [&]() -> Result<Void> {
    for (const std::string& name : volumes)
      if (is_directory(volume_path(name))) TRY_VOID(disk_.rename(volume_path(name), aside(name)));
    return disk_.sync_all(directory_);
  };
  if (Result<Void> moved = move_all(); !moved) {
    for (const std::string& name : volumes)
      if (is_directory(aside(name))) TRY_VOID(disk_.rename(aside(name), volume_path(name)));
    return moved;
  }
  std::erase_if(
      ports_, [&](const auto& port) { return std::ranges::count(volumes, port.first.first) > 0; });
  log_.warning("this node has left its pool; the former definitions of its volumes are in {}",
               target);
  return Void{};
}

void Store::save_port(const ClusterState& state, const std::string& volume, const Brick& brick,
                      std::uint16_t port) {
  const VolumeRecord* record = state.find(volume);
  if (record == nullptr || port_of(volume, brick) == port) return;
  ports_[{volume, brick_name(brick)}] = port;
  const std::string file = volume_path(volume) + "/bricks/" + brick_file_name(brick);
  const Result<Void> saved = replace_file(ops_, file, print_brick(*record, brick, port));
  if (!saved) log_.warning("cannot record brick port {}: {}", port, describe(saved.error()));
}

Result<Void> Store::rewrite_volfiles(const ClusterState& state) {
  for (const auto& [name, record] : state.volumes) stale_volfiles_.insert(name);
  for (const auto& [name, record] : state.volumes) {
    TRY(const std::string info, read_file(volume_path(name) + "/info"));
    TRY_VOID(write_derived(state, record, info));
  }
  return Void{};
}

// The marker is in pool/, which an export for GlusterFS leaves out.
Result<Void> Store::upgrade_volfiles(const ClusterState& state, const std::string& release) {
  const std::string marker = path("pool/volfiles.version"), text = release + "\n";
  if (read_file(marker).value_or("") == text) return Void{};
  TRY_VOID(rewrite_volfiles(state));
  TRY_VOID(disk_.make_directory(path("pool"), 0700));
  return replace_file(disk_, marker, text);
}

Result<Void> Store::empty_trash() {
  TRY(const std::vector<std::string> names, list_directory(path("trash")));
  for (const std::string& name : names) {
    if (!name.starts_with(new_prefix) && !name.ends_with(deleted_suffix)) continue;
    TRY_VOID(remove_tree(ops_, path("trash/" + name)));
  }
  return Void{};
}

}  // namespace ashlar::glusterd
