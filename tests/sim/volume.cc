#include "tests/sim/volume.h"

#include <algorithm>
#include <array>

#include "client/volfile_source.h"
#include "core/check.h"
#include "protocol/cluster/thin_arbiter_link.h"
#include "volfiles/generate.h"

namespace ashlar::sim {
namespace {

constexpr const char* node_uuid = "12345678-1234-1234-1234-123456789012";
/// The path of every brick in the volfiles, so that no message depends on the real directory.
constexpr std::string_view brick_path = "/brick";

GraphSpec spec_of(const Volfile& volfile, const Arguments& arguments) {
  Result<GraphSpec> spec = graph_spec(print_volfile(volfile), "simulated", arguments);
  check(spec.has_value(), "a generated volfile describes a graph");
  for (XlatorSpec& one : *spec)
    if (one.options.contains("transport-type")) one.options["transport-type"] = "sim";
  // A process reads this graph as a volfile again, in which each translator needs a parent.
  for (const XlatorSpec& link : *spec)
    for (XlatorSpec& set : *spec)
      if (link.name == thin_arbiter_link::name_for(set.name))
        set.children.push_back(link.children.front());
  std::erase_if(*spec, [](const XlatorSpec& one) { return one.type == thin_arbiter_link::type; });
  return *std::move(spec);
}

}  // namespace

void insert_above(GraphSpec& spec, const std::string& below, XlatorSpec added) {
  for (XlatorSpec& one : spec) std::ranges::replace(one.children, below, added.name);
  added.children = {below};
  const auto place = std::ranges::find(spec, below, &XlatorSpec::name);
  check(place != spec.end(), "the graph has the translator");
  spec.insert(place + 1, std::move(added));
}

Volume::Volume(const Shape& shape, RandomStream random, std::string site)
    : random_(random),
      shape_(shape),
      site_(std::move(site)),
      definition_{.name = "vol",
                  .id = Gfid::parse("6c1f0d8e-3b52-4f7a-9e14-8d2b7a50c3f1").value(),
                  .stripe = static_cast<std::uint32_t>(shape.is_striped ? shape.replica : 1),
                  .username = "trusted",
                  .password = "trusted"} {
  for (std::size_t group = 0; group < shape_.groups; ++group) groups_.push_back(group);
  define_bricks();
  if (shape_.has_thin_arbiter)
    definition_.thin_arbiters = {{.host = thin_arbiter_host, .path = std::string(brick_path)}};
  if (shape_.has_user_xattrs) definition_.xattr_form = XattrForm::user;
  set_creation_options(definition_);
  set_features();
  // Larger files have several checksums, and the largest ones a file for them.
  if (shape_.has_rot)
    block_bytes_ = std::array<std::size_t, 3>{
        512, 4096, shape_.has_clones ? 16'384U : 18'432U}[random_.below(3)];
  if (shape_.has_default_options) {
    if (shape_.is_sharded) block_bytes_ = shard_bytes;
    if (shape_.is_striped) block_bytes_ = chunk_bytes;
    return;
  }
  draw_options();
  // Blocks that share a shard, or have one each.
  if (shape_.is_sharded) block_bytes_ = random_.one_in(2) ? shard_bytes : shard_bytes / 2;
  // Only writes to different stripes form a group.
  writes_in_parallel_ = shape_.is_dispersed() && random_.one_in(2);
  if (writes_in_parallel_ && !shape_.is_sharded) block_bytes_ = random_.one_in(3) ? 2560 : 2048;
  if (shape_.is_striped) block_bytes_ = random_.one_in(2) ? chunk_bytes : chunk_bytes / 2;
}

void Volume::set_features() {
  auto& options = definition_.options;
  // The size of a simulated disk is not that of the real directory.
  options["storage.health-check-interval"] = options["storage.reserve"] = "0";
  options["cluster.min-free-disk"] = "0";
  if (shape_.needs_first_brick) options["cluster.quorum-type"] = "auto";
  options["cluster.stripe-block-size"] = std::to_string(chunk_bytes);
  options["performance.delegations"] = shape_.has_write_delegations  ? "write"
                                       : shape_.has_read_delegations ? "read"
                                                                     : "off";
  if (!shape_.has_caches)
    for (const char* cache : {"write-behind", "quick-read", "stat-prefetch"})
      options[std::string("performance.") + cache] = "off";
  if (shape_.is_sharded) {
    options["features.shard"] = "on";
    options["features.shard-block-size"] = std::to_string(shard_bytes);
  }
  if (shape_.has_bin) options["features.recycle-days"] = "1";
  if (shape_.has_trash) options["features.trash"] = "on";
  if (shape_.has_journal) options["changelog.changelog"] = "on";
  if (!shape_.has_bitrot && !shape_.has_default_options) options["features.bitrot"] = "off";
  if (shape_.has_quota) {
    options["features.quota"] = "on";
    definition_.quota_version = 1;
  }
  if (shape_.has_streams) {
    options["cluster.relay-writes"] = "always";
    overrides_.push_back({"*-replicate-*", "ashlar.relay-min-size", "1"});
  }
  if (shape_.is_non_atomic) options["debug.name-records"] = "off";
  if (shape_.has_clones) overrides_.push_back({"*-dht", "ashlar.clone-min-size", "1"});
}

void Volume::draw_options() {
  auto& options = definition_.options;
  for (const char* key :
       {"cluster.optimistic-change-log", "cluster.eager-lock", "disperse.optimistic-change-log",
        "disperse.eager-lock", "disperse.other-eager-lock"})
    options[key] = mostly_on();
  options["cluster.post-op-delay-secs"] = either("0", "1");
  options["cluster.granular-entry-heal"] = either("on", "off");
  options["cluster.data-self-heal-algorithm"] = either("full", "diff");
  options["cluster.read-hash-mode"] = either("1", "2");
  options["disperse.read-policy"] = either("round-robin", "gfid-hash");
  options["disperse.stripe-cache"] = either("0", "4");
  options["cluster.stripe-coalesce"] = either("on", "off");
  options["cluster.rebal-throttle"] = either("lazy", "normal");
  // A short timeout hides a missed wake-up of the self-heal daemon.
  options["cluster.heal-timeout"] = random_.one_in(4) ? "5" : "600";
  heal_timeout_ = std::chrono::seconds(std::stoi(options["cluster.heal-timeout"]));
  // In half of the histories, heal treats files and directories as large, though all are small.
  const char* at_once = either("on", "off");
  for (const char* sets : {"*-replicate-*", "*-disperse-*"})
    overrides_.push_back({sets, "ashlar.heal-at-once", at_once});
  if (random_.one_in(2)) overrides_.push_back({"*-client-*", "ashlar.reconnect-wait", "0"});
}

// --- Bricks -------------------------------------------------------------------------------------

Geometry Volume::geometry_of(std::size_t group) const {
  const auto size = static_cast<std::uint32_t>(shape_.replica);
  if (shape_.is_dispersed(group))
    return {.type = VolumeType::disperse,
            .disperse = size,
            .redundancy = static_cast<std::uint32_t>(shape_.redundancy)};
  if (!shape_.has_redundancy()) return {};
  return {.type = VolumeType::replicate, .replica = size, .arbiter = shape_.has_arbiter ? 1U : 0U};
}

void Volume::define_bricks() {
  definition_.bricks.clear();
  for (const std::size_t brick : bricks()) {
    const std::size_t group = brick / shape_.replica;
    definition_.bricks.push_back({.host = site_ + host(brick),
                                  .path = std::string(brick_path),
                                  .id = static_cast<std::uint32_t>(brick),
                                  .is_decommissioned = group == leaving_,
                                  .storage_class = shape_.is_cold(group) ? "cold" : "",
                                  .geometry = geometry_of(group)});
  }
  adopt_first_geometry(definition_);
  ++definition_.version;
}

std::vector<std::size_t> Volume::bricks() const {
  std::vector<std::size_t> all;
  for (const std::size_t group : groups_)
    for (std::size_t i = 0; i < shape_.replica; ++i) all.push_back(group * shape_.replica + i);
  return all;
}

bool Volume::has_brick(std::size_t brick) const {
  return std::ranges::count(groups_, brick / shape_.replica) > 0;
}

void Volume::add(std::size_t group) {
  groups_.push_back(group);
  define_bricks();
}

void Volume::let_leave(std::size_t group) {
  leaving_ = group;
  define_bricks();
}

void Volume::let_stay() {
  leaving_.reset();
  define_bricks();
}

void Volume::remove_leaving() {
  std::erase(groups_, *leaving_);
  let_stay();
}

// --- Graphs -------------------------------------------------------------------------------------

GraphSpec Volume::brick_graph(std::size_t brick, const std::string& directory,
                              const std::string& boot_id) const {
  const Arguments arguments{
      .overrides = {{"vol-posix", "glusterd-uuid", node_uuid},
                    {"vol-posix", "hostname", "simulated"},
                    {"vol-index", "mount-id", shape_.lacks_mount_identity ? "" : boot_id},
                    // The simulator kills a brick by stopping its graph, which is no clean stop.
                    {"vol-index", "record-clean-stop", "off"},
                    {"vol-server", "ashlar.checkpoints",
                     shape_.has_idle_checkpoints ? "all" : "requested"},
                    {"vol-server", "request-log", directory + ".requests"},
                    {"vol-server", "transport.sim.name", site_ + host(brick)}},
      .brick_name = std::string(brick_path)};
  const auto own = std::ranges::find(definition_.bricks, brick, &Brick::id);
  GraphSpec spec = spec_of(brick_volfile(definition_, *own, 1), arguments);
  for (XlatorSpec& one : spec)
    for (auto& [key, value] : one.options)
      if (value.starts_with(brick_path) && one.type != "protocol/server" &&
          one.type != "debug/io-stats")
        value.replace(0, brick_path.size(), directory);
  insert_above(spec, "vol-accounting", {.name = "disk", .type = "test/disk"});
  return spec;
}

Arguments Volume::arguments_for(User user) {
  Arguments arguments{.volfile_id = "vol", .overrides = overrides_};
  if (user == User::checker) arguments.volume_name = shape_.is_sharded ? "vol-shard" : "vol-dht";
  if (user == User::client || user == User::checker) return arguments;
  arguments.process_name = user == User::healer ? "glustershd" : "rebalance";
  if (user == User::healer) {
    for (const char* sets : {"*-replicate-*", "*-disperse-*"})
      arguments.overrides.push_back({sets, "node-uuid", node_uuid});
    return arguments;
  }
  arguments.volfile_id = "rebalance/vol";
  const auto set = [&](const char* key, std::string value) {
    arguments.overrides.push_back({"*dht", key, std::move(value)});
  };
  set("use-readdirp", "no");
  for (const char* key : {"lookup-unhashed", "assert-no-child-down", "readdir-optimize"})
    set(key, "on");
  constexpr int start = 1, start_force = 5, class_run = 16;
  if (user == User::class_run) {
    set("rebalance-cmd", std::to_string(class_run));
    return arguments;
  }
  set("rebalance-cmd", std::to_string(leaving_ ? start_force : start));
  if (user != User::other_share) ++commit_hash_;
  set("commit-hash", std::to_string(commit_hash_));
  if (user != User::mover) {
    set("rebalance-share", user == User::first_share ? "first" : "other");
    set("node-uuid", node_uuid);  // all want the same files, as where they see different bricks
  }
  return arguments;
}

GraphSpec Volume::graph_for(User user, const Arguments& arguments,
                            const std::string& process) const {
  ashlar::Volume volume = definition_;
  if (shape_.has_classes) volume.class_policy = policy.encode();
  if (user == User::checker) volume.options.erase("features.recycle-days");
  GraphSpec spec =
      spec_of(user == User::client || user == User::checker ? client_volfile(volume, true)
              : user == User::healer                        ? self_heal_volfile(volume)
                                                            : rebalance_volfile(volume),
              arguments);
  for (XlatorSpec& one : spec)
    if (one.type == "protocol/client") one.options["remote-host"] += "@" + process;
  return spec;
}

}  // namespace ashlar::sim
