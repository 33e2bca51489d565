// Reads the working directory at startup and repairs what a crash left incomplete.
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>

#include "glusterd/state/state_text.h"
#include "glusterd/store/checksum.h"
#include "glusterd/store/georep_file.h"
#include "glusterd/store/quota_file.h"
#include "glusterd/store/snapshot_records.h"
#include "glusterd/store/store.h"
#include "glusterd/store/volfile_set.h"
#include "glusterd/store/volume_text.h"

namespace ashlar::glusterd {
namespace {

// GlusterFS 11 raised the op-version only for options that Ashlar does not have, and also runs at
// version 10's. Such a pool therefore continues at op_version_max.
constexpr std::uint32_t op_version_readable = 110000;

// A full disk must not keep the bricks down, so a repair that only adds derived files is optional.
Result<Void> unless_disk_is_full(Result<Void> repaired) {
  if (repaired || (repaired.error() != Errno::nospc && repaired.error() != Errno::dquot))
    return repaired;
  Log("management")
      .warning("{}; glusterd starts without this file, and writes it at its next start",
               describe(repaired.error()));
  return Void{};
}

bool exists(const std::string& path) {
  struct stat status{};
  return ::stat(path.c_str(), &status) == 0;
}

}  // namespace

Result<ClusterState> Store::load(const Gfid& fresh_node) {
  TRY_VOID(unless_disk_is_full(make_layout()));
  TRY_VOID(empty_trash());
  TRY(ClusterState state, read());
  TRY_VOID(complete_files(state, fresh_node));
  TRY_VOID(protect_imported_webhooks());
  for (auto volume = state.volumes.begin(); volume != state.volumes.end();) {
    const Result<Void> repaired = unless_disk_is_full(repair_volume(state, volume->second));
    if (!repaired) TRY_VOID(leave_to_journal(volume->first, repaired.error()));
    volume = repaired ? std::next(volume) : state.volumes.erase(volume);
  }
  return state;
}

Result<ClusterState> Store::read() {
  ops_.set_is_journaled(exists(path("pool/journal")));
  ClusterState state;
  TRY_VOID(load_identity(state));
  TRY_VOID(load_options(state));
  TRY_VOID(load_peers(state));
  TRY_VOID(load_settings(state));
  TRY_VOID(load_snapshots(state));
  TRY(const std::vector<std::string> names, list_directory(path("vols")));
  for (const std::string& name : names) {
    if (!is_directory(volume_path(name))) continue;
    if (const Result<Void> loaded = load_volume(state, name); !loaded)
      TRY_VOID(leave_to_journal(name, loaded.error()));
  }
  TRY_VOID(load_snapshot_catalog(state));
  return state;
}

// Damaged files of a volume are an error only on a standalone node.
Result<Void> Store::leave_to_journal(const std::string& volume, const Error& damage) const {
  if (!ops_.is_journaled()) return std::unexpected(damage);
  log_.warning("{}; volume {} is regenerated from the pool's journal", describe(damage), volume);
  return Void{};
}

Result<Void> Store::make_layout() {
  for (std::size_t slash = directory_.find('/', 1); slash != std::string::npos;
       slash = directory_.find('/', slash + 1))
    TRY_VOID(ops_.make_directory(directory_.substr(0, slash), 0755));
  TRY_VOID(ops_.make_directory(directory_, 0755));
  for (const std::string name : {"vols", "peers", "snaps", "trash", "groups", "hooks", "hooks/1",
                                 "bitd", "glustershd", "nfs", "quotad", "scrub"})
    TRY_VOID(ops_.make_directory(path(name), 0755));
  for (const std::string event : {"create", "delete", "start", "stop", "add-brick", "remove-brick",
                                  "set", "reset", "gsync-create", "copy-file"}) {
    TRY_VOID(ops_.make_directory(path("hooks/1/" + event), 0755));
    TRY_VOID(ops_.make_directory(path("hooks/1/" + event + "/pre"), 0755));
    TRY_VOID(ops_.make_directory(path("hooks/1/" + event + "/post"), 0755));
  }
  return Void{};
}

Result<Void> Store::load_identity(ClusterState& state) {
  const std::string file = path("glusterd.info");
  TRY(const KeyValues pairs, read_key_values(file));
  if (const std::string* uuid = find_value(pairs, "UUID")) {
    const auto node = Gfid::parse(*uuid);
    if (!node || node->is_null()) {
      return fail(Errno::inval, "glusterd",
                  fmt::format("{}: UUID={} is not a valid UUID", file, *uuid));
    }
    state.node = *node;
  }
  const std::uint64_t newest = op_version_max;
  TRY(const std::uint64_t version,
      number_value(pairs, "operating-version", file, UINT32_MAX, &newest));
  if (version > op_version_readable) {
    return fail(Errno::inval, "glusterd",
                fmt::format("{}: operating-version={} is above {}, the highest this glusterd "
                            "supports; install a newer one",
                            file, version, op_version_readable));
  }
  state.op_version = static_cast<std::uint32_t>(std::min(version, newest));
  return Void{};
}

// Writes the files that a new directory lacks.
Result<Void> Store::complete_files(ClusterState& state, const Gfid& fresh_node) {
  if (state.node.is_null()) {
    state.node = fresh_node;
    TRY_VOID(save_identity(state));
  }
  const std::string upgrade = path("glusterd.upgrade");
  const std::string maximum = fmt::format("maximum-operating-version={}\n", op_version_max);
  TRY(const std::string stored, read_if_there(upgrade));
  if (stored != maximum) TRY_VOID(unless_disk_is_full(replace_file(ops_, upgrade, maximum)));
  TRY(const std::string options, read_if_there(path("options")));
  if (options.empty()) TRY_VOID(unless_disk_is_full(save_options(state)));
  return Void{};
}

Result<Void> Store::load_options(ClusterState& state) {
  const std::string file = path("options");
  TRY(KeyValues pairs, read_key_values(file));
  const std::uint64_t none = 0;
  TRY(state.options_version,
      number_value(pairs, "global-option-version", file, UINT64_MAX - 1, &none));
  std::erase_if(pairs, [](const auto& pair) { return pair.first == "global-option-version"; });
  state.options = std::move(pairs);
  return Void{};
}

Result<Void> Store::load_peers(ClusterState& state) {
  TRY(const std::vector<std::string> names, list_directory(path("peers")));
  for (const std::string& name : names) {
    if (name.ends_with(".tmp")) continue;
    const std::string file = path("peers/" + name);
    TRY(const std::string text, read_file(file));
    TRY(const KeyValues pairs, parse_key_values(text, file));
    Peer peer;
    const std::string* uuid = find_value(pairs, "uuid");
    const auto parsed = uuid == nullptr ? std::nullopt : Gfid::parse(*uuid);
    if (!parsed) return fail(Errno::inval, "glusterd", fmt::format("{}: no uuid=UUID line", file));
    peer.uuid = *parsed;
    TRY(const std::uint64_t number, number_value(pairs, "state", file, 11));
    peer.state = static_cast<std::uint32_t>(number);
    for (const auto& [key, value] : pairs)
      if (key.starts_with("hostname")) peer.hostnames.push_back(value);
    if (peer.hostnames.empty()) {
      return fail(Errno::inval, "glusterd", fmt::format("{}: no hostname1=HOST line", file));
    }
    state.peers.push_back(std::move(peer));
  }
  return Void{};
}

// GlusterFS's snapshots are not served. Their count prevents the deletion of the origin volume.
Result<Void> Store::load_snapshots(ClusterState& state) {
  TRY(const std::vector<SnapshotRecord> records, read_snapshot_records(directory_));
  for (const SnapshotRecord& record : records) ++state.snapshots[record.volume];
  return Void{};
}

// A restore writes the catalog first and the volume's `info` second. If the volume still has its
// old id, the restore was interrupted in between and has not happened.
Result<Void> Store::load_snapshot_catalog(ClusterState& state) {
  TRY(state.snapshot_catalog, catalog_files_.load());
  if (ops_.is_journaled()) return Void{};
  for (Shared<Snapshot>& stored : state.snapshot_catalog.list) {
    const VolumeRecord* record = state.find(stored->origin.name);
    if (stored->phase != SnapshotPhase::restoring || record == nullptr ||
        record->volume.id != stored->id_before_restore)
      continue;
    Snapshot& snapshot = stored.edit();
    snapshot.phase = SnapshotPhase::complete;
    snapshot.pending_bricks.clear();
    snapshot.new_bricks.clear();
  }
  std::ranges::stable_sort(state.snapshot_catalog.list, {}, [](const Snapshot& one) {
    return one.phase == SnapshotPhase::restoring ? INT64_MAX : one.created_s;
  });
  return Void{};
}

Result<Void> Store::load_volume(ClusterState& state, const std::string& name) {
  const std::string directory = volume_path(name);
  Result<std::string> text = read_file(directory + "/info");
  if (!text && text.error() == Errno::noent) {
    // GlusterFS leaves such a directory if it stops while creating or deleting the volume.
    log_.warning(
        "{} has no info file and is ignored; restore that file if the volume should "
        "exist, and otherwise move the directory elsewhere",
        directory);
    return Void{};
  }
  if (!text) return std::unexpected(text.error());
  TRY(ParsedInfo parsed, parse_volume_info(name, *text, directory + "/info"));
  VolumeRecord& record = parsed.record;
  TRY_VOID(load_quota_limits(record, directory));
  TRY_VOID(load_georep(record, directory));
  const auto read_brick = [&](const std::string& file) -> Result<ParsedBrick> {
    TRY(const std::string content, read_file(directory + "/bricks/" + file));
    return parse_brick(content, directory + "/bricks/" + file);
  };
  for (const std::string& file : parsed.brick_files) {
    TRY(ParsedBrick one, read_brick(file));
    if (!one.extras.empty()) record.brick_extras[brick_name(one.brick)] = one.extras;
    if (!record.volume.parent.empty() && one.leaf_prefix != name)
      record.volume.leaf_prefix = one.leaf_prefix;  // a clone keeps its origin's names
    if (one.port != 0) ports_[{name, brick_name(one.brick)}] = one.port;
    const ParsedInfo::BrickClass& its_class = parsed.brick_classes[record.volume.bricks.size()];
    one.brick.storage_class = its_class.name;
    one.brick.geometry = its_class.geometry;
    record.volume.bricks.push_back(std::move(one.brick));
  }
  for (const std::string& file : parsed.thin_arbiter_files) {
    TRY(ParsedBrick one, read_brick(file));
    record.volume.thin_arbiters.push_back(std::move(one.brick));
  }
  for (const Volume& part : uniform_parts(record.volume)) {
    if (!part.bricks.empty() && part.bricks.size() % group_size(part) == 0) continue;
    return fail(
        Errno::inval, "glusterd",
        fmt::format(
            "{}/info: the brick count {} is not a positive multiple of the subvolume size {}",
            directory, part.bricks.size(), group_size(part)));
  }
  state.volumes.emplace(name, std::move(record));
  return Void{};
}

// cksum is written last, so a matching cksum means that the other files are current. That does not
// hold for unsynced files after a power loss, so in a pool the volfiles are compared as well.
Result<Void> Store::repair_volume(const ClusterState& state, const VolumeRecord& record) {
  const std::string directory = volume_path(record.volume.name);
  TRY(const std::string info, read_file(directory + "/info"));
  TRY(const std::string stored, read_if_there(directory + "/cksum"));
  bool is_whole = stored == fmt::format("info={}\n", info_checksum(info));
  for (const auto& [file, text] : make_volfiles(record.volume, state.node, home_)) {
    const Result<std::string> there = read_file(fmt::format("{}/{}", directory, file));
    if (ops_.is_journaled() && there) {
      is_whole = is_whole && *there == text;
    } else {
      is_whole = is_whole && (there || there.error() != Errno::noent ||
                              file.find("gfproxy") != std::string::npos);
    }
  }
  if (is_whole) return Void{};
  log_.info("volume {}: regenerating incomplete or missing volfiles", record.volume.name);
  return write_derived(state, record, info);
}

}  // namespace ashlar::glusterd
