// Prints and parses a volume's `info` file and its brick files.
#include "glusterd/store/volume_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace ashlar::glusterd {
namespace {

// The codes 1 and 3 are those that GlusterFS used for striped volumes until release 6.
constexpr std::uint32_t type_code(VolumeType type, bool is_striped) {
  switch (type) {
    case VolumeType::replicate:
      return is_striped ? 3 : 2;
    case VolumeType::disperse:
      return 4;
    case VolumeType::distribute:
      break;
  }
  return is_striped ? 1 : 0;
}

/// Added to the code of a volume with several geometries. GlusterFS and earlier releases would
/// group its bricks wrongly, so they must refuse it.
constexpr std::uint32_t mixed_code_offset = 100;
/// Added to the code of a volume whose xattrs have the user form. Earlier releases would take its
/// bricks for new disks in `volume start force`, so they must refuse it.
constexpr std::uint32_t user_form_code_offset = 200;

constexpr std::size_t bricks_max = 1 << 16;

class Writer {
 public:
  void add(std::string_view key, std::string_view value) { pairs_.emplace_back(key, value); }
  void add(std::string_view key, std::uint64_t value) { add(key, std::to_string(value)); }
  std::string text() const { return print_key_values(pairs_); }

 private:
  KeyValues pairs_;
};

// Keys of `info` that are not volume options. Brick keys are recognized by their prefix.
constexpr std::array<std::string_view, 22> info_keys = {
    "class-policy",
    "type",
    "count",
    "status",
    "sub_count",
    "replica_count",
    "stripe_count",
    "arbiter_count",
    "disperse_count",
    "version",
    "volume-id",
    "redundancy_count",
    "transport-type",
    "username",
    "password",
    "op-version",
    "client-op-version",
    "quota-version",
    "tier-enabled",
    "parent_volname",
    "restored_from_snap",
    "snap-max-hard-limit",
};

std::string leaf_prefix(const Volume& volume) {
  return volume.leaf_prefix.empty() ? volume.name : volume.leaf_prefix;
}

// Reads the values of one file and remembers the first error.
class Reader {
 public:
  Reader(const KeyValues& pairs, std::string_view file) : pairs_(pairs), file_(file) {}

  std::uint32_t number(std::string_view key, std::uint64_t maximum = UINT32_MAX) {
    return static_cast<std::uint32_t>(wide(key, maximum, nullptr));
  }
  std::uint32_t number_or(std::string_view key, std::uint64_t fallback,
                          std::uint64_t maximum = UINT32_MAX) {
    return static_cast<std::uint32_t>(wide(key, maximum, &fallback));
  }
  std::uint64_t wide(std::string_view key, std::uint64_t maximum, const std::uint64_t* fallback) {
    Result<std::uint64_t> value = number_value(pairs_, key, file_, maximum, fallback);
    if (value) return *value;
    record_error(value.error());
    return 0;
  }
  std::string text(std::string_view key) {
    const std::string* value = find_value(pairs_, key);
    if (value != nullptr) return *value;
    record_error(
        Error(Errno::inval, "glusterd", fmt::format("{}: the line {}=… is missing", file_, key)));
    return "";
  }
  std::string text_or(std::string_view key, std::string_view fallback) const {
    const std::string* value = find_value(pairs_, key);
    return value != nullptr ? *value : std::string(fallback);
  }
  Gfid uuid(std::string_view key) {
    const std::string value = text(key);
    const auto uuid = Gfid::parse(value);
    if (uuid) return *uuid;
    record_error(Error(Errno::inval, "glusterd",
                       fmt::format("{}: {}={} is not a valid UUID", file_, key, value)));
    return {};
  }
  void wrong(std::string_view key, std::string_view why) {
    record_error(
        Error(Errno::inval, "glusterd", fmt::format("{}: {}={} {}", file_, key, text(key), why)));
  }
  Result<Void> outcome() const {
    if (is_good_) return Void{};
    return std::unexpected(error_);
  }

 private:
  void record_error(const Error& error) {
    if (is_good_) error_ = error;
    is_good_ = false;
  }
  const KeyValues& pairs_;
  std::string_view file_;
  bool is_good_ = true;
  Error error_;
};

VolumeType read_type(Reader& in, std::string_view key) {
  std::uint32_t code = in.number(key);
  if (code >= user_form_code_offset) code -= user_form_code_offset;
  switch (code < mixed_code_offset ? code : code - mixed_code_offset) {
    case 0:
    case 1:
      return VolumeType::distribute;
    case 2:
    case 3:
      return VolumeType::replicate;
    case 4:
      return VolumeType::disperse;
    default:
      in.wrong(key, "is none of 0 (distribute), 1 (stripe), 2 (replicate), 3 (both), 4 (disperse)");
      return VolumeType::distribute;
  }
}

// The class and the geometry of a brick are in `info` and not in the brick's file, so that they
// change together with the list of bricks.
void write_brick_class(Writer& out, std::size_t index, const Brick& brick) {
  const std::string prefix = fmt::format("brick-{}.", index);
  if (!brick.storage_class.empty()) out.add(prefix + "class", brick.storage_class);
  if (!brick.geometry) return;
  out.add(prefix + "type", type_code(brick.geometry->type, false));
  out.add(prefix + "replica_count", brick.geometry->replica);
  out.add(prefix + "arbiter_count", brick.geometry->arbiter);
  out.add(prefix + "disperse_count", brick.geometry->disperse);
  out.add(prefix + "redundancy_count", brick.geometry->redundancy);
}

ParsedInfo::BrickClass read_brick_class(Reader& in, std::size_t index) {
  const std::string prefix = fmt::format("brick-{}.", index);
  ParsedInfo::BrickClass read{.name = in.text_or(prefix + "class", "")};
  if (in.text_or(prefix + "type", "").empty()) return read;
  read.geometry = Geometry{.type = read_type(in, prefix + "type"),
                           .replica = in.number(prefix + "replica_count", bricks_max),
                           .arbiter = in.number(prefix + "arbiter_count", 1),
                           .disperse = in.number(prefix + "disperse_count", bricks_max),
                           .redundancy = in.number(prefix + "redundancy_count", bricks_max)};
  return read;
}

void read_shape(Reader& in, Volume& volume) {
  volume.type = read_type(in, "type");
  if (in.number("type") >= user_form_code_offset) volume.xattr_form = XattrForm::user;
  volume.class_policy = in.text_or("class-policy", "");
  volume.stripe = std::max(in.number_or("stripe_count", 1, bricks_max), 1u);
  volume.replica = in.number("replica_count", bricks_max);
  volume.arbiter = in.number_or("arbiter_count", 0, 1);
  volume.disperse = in.number_or("disperse_count", 0, bricks_max);
  volume.redundancy = in.number_or("redundancy_count", 0, bricks_max);
  volume.status = static_cast<VolumeStatus>(in.number("status", 2));
  volume.transport = static_cast<VolumeTransport>(in.number("transport-type", 2));
}

void read_identity(Reader& in, Volume& volume) {
  volume.id = in.uuid("volume-id");
  volume.username = in.text_or("username", "");
  volume.password = in.text_or("password", "");
  volume.version = in.number("version");
  volume.op_version = in.number_or("op-version", 1);
  volume.client_op_version = in.number_or("client-op-version", 1);
  volume.quota_version = in.number_or("quota-version", 0);
  const std::string parent = in.text_or("parent_volname", "N/A");
  if (parent != "N/A") volume.parent = parent;
  if (const auto from = Gfid::parse(in.text_or("restored_from_snap", ""))) {
    volume.restored_from = *from;
  }
  volume.snapshots_max = in.number_or("snap-max-hard-limit", 256);
}

// The name comes from `info`, which may have been edited by hand, and becomes part of a path.
Result<Void> check_file_name(std::string_view name, std::string_view file) {
  if (!name.empty() && name.find('/') == std::string_view::npos && name.front() != '.') {
    return Void{};
  }
  return fail(Errno::inval, "glusterd", fmt::format("{}: '{}' names no brick file", file, name));
}

}  // namespace

std::string print_volume_info(const VolumeRecord& record) {
  const Volume& volume = record.volume;
  Writer out;
  out.add("type", type_code(volume.type, volume.stripe > 1) +
                      (has_several_geometries(volume) ? mixed_code_offset : 0) +
                      (volume.xattr_form == XattrForm::user ? user_form_code_offset : 0));
  out.add("count", volume.bricks.size());
  out.add("status", static_cast<std::uint64_t>(volume.status));
  out.add("sub_count", group_size(volume) == 1 ? 0 : group_size(volume));
  if (volume.stripe > 1) out.add("stripe_count", volume.stripe);
  out.add("replica_count", volume.replica);
  if (volume.arbiter > 0) out.add("arbiter_count", volume.arbiter);
  out.add("disperse_count", volume.disperse);
  out.add("redundancy_count", volume.redundancy);
  out.add("version", volume.version);
  out.add("transport-type", static_cast<std::uint64_t>(volume.transport));
  out.add("volume-id", volume.id.text());
  out.add("username", volume.username);
  out.add("password", volume.password);
  out.add("op-version", volume.op_version);
  out.add("client-op-version", volume.client_op_version);
  out.add("quota-version", volume.quota_version);
  out.add("tier-enabled", 0);
  if (!volume.thin_arbiters.empty()) out.add("thin_arbiter_count", 1);
  out.add("parent_volname", volume.parent.empty() ? "N/A" : volume.parent);
  out.add("restored_from_snap", volume.restored_from.text());
  out.add("snap-max-hard-limit", volume.snapshots_max);
  for (const std::string& key : record.option_order) out.add(key, volume.options.at(key));
  for (std::size_t i = 0; i < volume.bricks.size(); ++i)
    out.add(fmt::format("brick-{}", i), brick_file_name(volume.bricks[i]));
  for (std::size_t i = 0; i < volume.bricks.size(); ++i)
    write_brick_class(out, i, volume.bricks[i]);
  if (!volume.class_policy.empty()) out.add("class-policy", volume.class_policy);
  for (std::size_t i = 0; i < volume.thin_arbiters.size(); ++i)
    out.add(fmt::format("ta-brick-{}", i), brick_file_name(volume.thin_arbiters[i]));
  return out.text();
}

std::string print_brick(const VolumeRecord& record, const Brick& brick, std::uint16_t port) {
  Writer out;
  out.add("uuid", brick.node.text());
  out.add("hostname", brick.host);
  out.add("path", brick.path);
  out.add("real_path", brick.real_path.empty() ? brick.path : brick.real_path);
  out.add("listen-port", port);
  out.add("rdma.listen-port", 0);
  out.add("decommissioned", brick.is_decommissioned ? 1 : 0);
  out.add("brick-id", fmt::format("{}-client-{}", leaf_prefix(record.volume), brick.id));
  const auto extras = record.brick_extras.find(brick_name(brick));
  const auto add_extra = [&](std::string_view key) {
    if (extras == record.brick_extras.end()) return;
    if (const std::string* value = find_value(extras->second, key)) out.add(key, *value);
  };
  add_extra("device_path");
  if (!brick.mount_dir.empty()) out.add("mount_dir", brick.mount_dir);
  add_extra("fs-type");
  add_extra("mnt-opts");
  out.add("snap-status", 0);
  out.add("brick-fsid", brick.fsid);
  return out.text();
}

std::string print_thin_arbiter(const VolumeRecord& record, std::size_t index) {
  const Brick& brick = record.volume.thin_arbiters.at(index);
  Writer out;
  out.add("uuid", Gfid::null().text());
  out.add("hostname", brick.host);
  out.add("path", brick.path);
  out.add("real_path", brick.path);
  out.add("listen-port", 0);
  out.add("rdma.listen-port", 0);
  out.add("decommissioned", 0);
  out.add("brick-id", fmt::format("{}-ta-{}", record.volume.name, brick.id));
  out.add("snap-status", 0);
  out.add("brick-fsid", 0);
  return out.text();
}

Result<ParsedInfo> parse_volume_info(std::string_view name, std::string_view text,
                                     std::string_view file) {
  TRY(const KeyValues pairs, parse_key_values(text, file));
  ParsedInfo parsed;
  Volume& volume = parsed.record.volume;
  volume.name = name;
  Reader in(pairs, file);
  read_shape(in, volume);
  read_identity(in, volume);
  const std::uint32_t count = in.number("count", bricks_max);
  TRY_VOID(in.outcome());
  for (std::uint32_t i = 0; i < count; ++i) {
    parsed.brick_files.push_back(in.text(fmt::format("brick-{}", i)));
    parsed.brick_classes.push_back(read_brick_class(in, i));
  }
  for (const auto& [key, value] : pairs) {
    if (key.starts_with("ta-brick-")) {
      parsed.thin_arbiter_files.push_back(value);
    } else if (!key.starts_with("brick-") && key != "thin_arbiter_count" &&
               std::ranges::find(info_keys, key) == info_keys.end()) {
      if (volume.options.emplace(key, value).second) parsed.record.option_order.push_back(key);
    }
  }
  TRY_VOID(in.outcome());
  for (const std::string& brick : parsed.brick_files) TRY_VOID(check_file_name(brick, file));
  for (const std::string& brick : parsed.thin_arbiter_files) TRY_VOID(check_file_name(brick, file));
  return parsed;
}

Result<ParsedBrick> parse_brick(std::string_view text, std::string_view file) {
  TRY(const KeyValues pairs, parse_key_values(text, file));
  ParsedBrick parsed;
  Brick& brick = parsed.brick;
  Reader in(pairs, file);
  brick.node = in.uuid("uuid");
  brick.host = in.text("hostname");
  brick.path = in.text("path");
  brick.real_path = in.text_or("real_path", brick.path);
  brick.mount_dir = in.text_or("mount_dir", "");
  brick.is_decommissioned = in.number_or("decommissioned", 0, 1) == 1;
  const std::uint64_t no_fsid = 0;
  brick.fsid = in.wide("brick-fsid", UINT64_MAX, &no_fsid);
  parsed.port = static_cast<std::uint16_t>(in.number_or("listen-port", 0, UINT16_MAX));
  const std::string id = in.text("brick-id");
  const std::size_t dash = id.rfind('-');
  const KeyValues number = {{"brick-id", dash == std::string::npos ? id : id.substr(dash + 1)}};
  TRY(const std::uint64_t leaf, number_value(number, "brick-id", file, UINT32_MAX));
  brick.id = static_cast<std::uint32_t>(leaf);
  parsed.leaf_prefix = id.substr(0, id.rfind("-client-"));
  for (const std::string_view key : {"device_path", "fs-type", "mnt-opts"})
    if (const std::string* value = find_value(pairs, key)) parsed.extras.emplace_back(key, *value);
  TRY_VOID(in.outcome());
  if (brick.host.empty() || !brick.path.starts_with('/')) {
    return fail(Errno::inval, "glusterd",
                fmt::format("{}: hostname={} path={} must be a host name and an absolute path",
                            file, brick.host, brick.path));
  }
  return parsed;
}

std::string initial_node_state() {
  Writer out;
  for (const std::string_view key : {"rebalance_status", "status", "rebalance_op"}) out.add(key, 0);
  out.add("rebalance-id", Gfid::null().text());
  for (const std::string_view key : {"rebalanced-files", "size", "scanned", "failures", "skipped"})
    out.add(key, 0);
  out.add("run-time", "0.000000");
  return out.text();
}

}  // namespace ashlar::glusterd
