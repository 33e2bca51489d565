#include "tests/sim/volume.h"

#include <algorithm>
#include <span>

namespace ashlar::sim {
namespace {

constexpr const char* node_uuid = "12345678-1234-1234-1234-123456789012";
/// The least that GlusterFS takes.
constexpr std::size_t shard_bytes = 4096, chunk_bytes = 16 << 10;

std::vector<Shape> kinds_of_volumes() {
  return {
      {.name = "replica3", .replica = 3},
      {.name = "arbiter", .replica = 3, .has_arbiter = true},
      {.name = "replica2", .replica = 2},
      {.name = "distribute", .groups = 3},
      {.name = "2x3", .groups = 2, .replica = 3},
      {.name = "disperse3", .replica = 3, .redundancy = 1},
      {.name = "disperse6", .replica = 6, .redundancy = 2},
      {.name = "rebalance", .groups = 2, .grows = true},
      {.name = "rebalance2x3", .groups = 2, .replica = 3, .grows = true},
      {.name = "shard", .groups = 2, .replica = 3, .is_sharded = true},
      {.name = "rebalance-shard", .groups = 2, .grows = true, .is_sharded = true},
      {.name = "replica3-disks", .replica = 3, .has_bad_disks = true},
      {.name = "disperse3-disks", .replica = 3, .redundancy = 1, .has_bad_disks = true},
      {.name = "2x3-links", .groups = 2, .replica = 3, .has_links = true},
      {.name = "disperse3-links", .replica = 3, .redundancy = 1, .has_links = true},
      {.name = "rebalance-shares", .groups = 2, .grows = true, .has_shares = true},
      {.name = "rebalance2x3-shares", .groups = 2, .replica = 3, .grows = true, .has_shares = true},
      {.name = "rebalance-disperse",
       .groups = 2,
       .replica = 3,
       .redundancy = 1,
       .grows = true,
       .is_optimistic = true},
      {.name = "shard-disperse",
       .groups = 2,
       .replica = 3,
       .redundancy = 1,
       .is_sharded = true,
       .is_optimistic = true},
      {.name = "rebalance-stripe", .groups = 2, .replica = 2, .grows = true, .is_striped = true},
      {.name = "rebalance-shard2x3",
       .groups = 2,
       .replica = 3,
       .grows = true,
       .is_sharded = true,
       .is_optimistic = true},
      {.name = "rebalance-user", .groups = 2, .grows = true, .user = 1000},
      {.name = "rebalance2x3-user", .groups = 2, .replica = 3, .grows = true, .user = 1000},
      {.name = "rebalance-stripe-user",
       .groups = 2,
       .replica = 2,
       .grows = true,
       .is_striped = true,
       .user = 1000},
      {.name = "classes",
       .groups = 2,
       .replica = 3,
       .redundancy = 1,
       .grows = true,
       .is_optimistic = true,
       .has_classes = true},
      {.name = "classes-shard",
       .groups = 2,
       .replica = 3,
       .redundancy = 1,
       .grows = true,
       .is_sharded = true,
       .is_optimistic = true,
       .has_classes = true}};
}

Shape with_delegations(Shape shape, const std::string& mode) {
  shape.name += "-" + mode;
  shape.delegations = mode;
  return shape;
}

Shape with_quota(Shape shape) {
  shape.name += "-quota";
  shape.has_quota = true;
  return shape;
}

Shape with_disk_faults(Shape shape, Guarantee guarantee) {
  shape.name += guarantee == Guarantee::redundancy ? "+redundancy" : "+durability";
  shape.guarantee = guarantee;
  return shape;
}

void add_kinds_with_clones(std::vector<Shape>& kinds) {
  const auto add = [&](const std::string& name) {
    Shape kind = *std::ranges::find(kinds, name, &Shape::name);
    kind.name += "-clone";
    kind.has_clones = true;
    return kinds.emplace_back(kind);
  };
  for (const char* name : {"replica3", "arbiter", "2x3", "disperse3", "disperse6", "shard",
                           "shard-disperse", "rebalance", "classes"}) {
    const Shape kind = add(name);
    if (kind.has_redundancy()) kinds.push_back(with_disk_faults(kind, Guarantee::redundancy));
    kinds.push_back(with_disk_faults(kind, Guarantee::durability));
  }
  for (const char* name :
       {"2x3-journal", "disperse3-journal", "2x3-links-quota", "shard-quota", "classes-shard"})
    add(name);
}

}  // namespace

const std::vector<Shape>& shapes() {
  static const std::vector<Shape> all = [] {
    std::vector<Shape> kinds = kinds_of_volumes();
    for (const Shape& kind : kinds_of_volumes()) {
      if (kind.has_bad_disks) continue;  // it differs from another kind only in its faults
      if (kind.has_redundancy()) kinds.push_back(with_disk_faults(kind, Guarantee::redundancy));
      kinds.push_back(with_disk_faults(kind, Guarantee::durability));
    }
    kinds.push_back({.name = "rebalance+sync-points",
                     .groups = 2,
                     .grows = true,
                     .fails_after_sync = true,
                     .guarantee = Guarantee::durability});
    for (const Shape& kind : kinds_of_volumes())
      for (const char* name : {"replica3", "distribute", "2x3", "disperse3", "rebalance-user"})
        for (const char* mode : {"read", "write"})
          if (kind.name == name) kinds.push_back(with_delegations(kind, mode));
    // A new file is replayed as one PUT, which bricks, clients and the power must not tear.
    for (const Shape& kind : kinds_of_volumes()) {
      if (kind.name == "arbiter") kinds.push_back(with_delegations(kind, "write"));
      for (const char* name : {"replica3", "arbiter", "distribute", "disperse3"}) {
        if (kind.name != name) continue;
        const Shape logging = with_delegations(kind, "write");
        if (kind.has_redundancy())
          kinds.push_back(with_disk_faults(logging, Guarantee::redundancy));
        kinds.push_back(with_disk_faults(logging, Guarantee::durability));
      }
    }
    for (Shape kind : std::vector(kinds))
      for (const char* name : {"replica3", "distribute", "2x3-links", "disperse3", "shard",
                               "rebalance2x3-user", "2x3-write", "replica3+redundancy"})
        if (kind.name == name) {
          kind.name.insert(0, "bin-");
          kind.has_bin = true;
          kinds.push_back(kind);
        }
    for (const Shape& kind : kinds_of_volumes())
      for (const char* name :
           {"2x3-links", "disperse3-links", "shard", "rebalance2x3-user", "rebalance-stripe"})
        if (kind.name == name) kinds.push_back(with_quota(kind));
    for (Shape kind : kinds_of_volumes())
      for (const char* name : {"distribute", "2x3", "arbiter", "disperse3", "rebalance", "shard"}) {
        if (kind.name != name) continue;
        kind.name += "-journal";
        kind.has_journal = true;
        kinds.push_back(kind);
        if (kind.has_redundancy()) kinds.push_back(with_disk_faults(kind, Guarantee::redundancy));
        kinds.push_back(with_disk_faults(kind, Guarantee::durability));
      }
    for (Shape kind : kinds_of_volumes())
      for (const char* name : {"distribute", "replica2", "replica3", "arbiter", "replica3-disks",
                               "rebalance", "rebalance2x3", "shard"}) {
        if (kind.name != name) continue;
        kind.name += "-stream";
        kind.has_streams = true;
        kinds.push_back(kind);
        if (kind.replica != 3 || kind.has_bad_disks) continue;
        kinds.push_back(with_disk_faults(kind, Guarantee::redundancy));
        kinds.push_back(with_disk_faults(kind, Guarantee::durability));
      }
    add_kinds_with_clones(kinds);
    for (Shape kind : kinds_of_volumes())
      for (const char* name : {"distribute", "2x3-links", "shard", "shard-disperse", "rebalance",
                               "rebalance-shard", "rebalance-stripe", "classes", "classes-shard"}) {
        if (kind.name != name) continue;
        kind.name += "-check";
        kind.has_check = true;
        kinds.push_back(kind);
        if (kind.has_redundancy()) kinds.push_back(with_disk_faults(kind, Guarantee::redundancy));
      }
    return kinds;
  }();
  return all;
}

Volume::Volume(const Shape& shape, RandomStream random)
    : random_(random), shape_(shape), may_kill_clients_(draw_half()) {
  for (std::size_t group = 0; group < shape_.groups; ++group) groups_.push_back(group);
  if (shape_.has_classes) {
    draw_disperse_options();
    cold_options_ = group_options_;
    draw_replicate_options();
  } else if (shape_.is_dispersed()) {
    draw_disperse_options();
  } else if (shape_.is_striped) {
    group_options_ = {{"block-size", std::to_string(chunk_bytes)},
                      {"coalesce", either("on", "off")}};
  } else {
    draw_replicate_options();
  }
  if (draw_half()) leaf_options_["ashlar.reconnect-wait"] = "0";
  if (shape_.has_journal || shape_.has_check)
    leaf_options_.insert({{"username", "user"}, {"password", "secret"}});
  // Blocks that share a shard, or have one each.
  if (shape_.is_sharded) block_bytes_ = draw_half() ? shard_bytes : shard_bytes / 2;
  if (shape_.is_dispersed()) {
    // Only writes to different stripes form a group. The copy leaves the later draws as they are.
    RandomStream choice = RandomStream(random_).fork();
    writes_in_parallel_ = choice.one_in(2);
    if (writes_in_parallel_ && !shape_.is_sharded) block_bytes_ = choice.one_in(3) ? 2560 : 2048;
  }
  if (shape_.is_striped) block_bytes_ = draw_half() ? chunk_bytes : chunk_bytes / 2;
}

void Volume::draw_replicate_options() {
  group_options_ = {
      {"quorum-type", "auto"},
      {"volume-id", "6c1f0d8e-3b52-4f7a-9e14-8d2b7a50c3f1"},
      {"use-anonymous-inode", "on"},
      {"optimistic-change-log", may_kill_clients_ && !shape_.is_optimistic ? "off" : "on"},
      {"eager-lock", draw_half() || draw_half() ? "on" : "off"},
      {"post-op-delay-secs", either("0", "1")},
      {"granular-entry-heal", either("on", "off")},
      {"data-self-heal-algorithm", either("full", "diff")},
      {"read-hash-mode", either("1", "2")}};
  // In half of the histories heal takes the way of large files, though all are small.
  group_options_["ashlar.heal-at-once"] = group_options_["read-hash-mode"] == "1" ? "on" : "off";
  if (shape_.has_arbiter) group_options_["arbiter-count"] = "1";
  if (shape_.has_streams)
    group_options_.insert({{"ashlar.relay-writes", "always"}, {"ashlar.relay-min-size", "1"}});
}

void Volume::draw_disperse_options() {
  group_options_ = {
      {"redundancy", std::to_string(shape_.redundancy)},
      {"optimistic-change-log", may_kill_clients_ && !shape_.is_optimistic ? "off" : "on"},
      {"eager-lock", draw_half() || draw_half() ? "on" : "off"},
      {"other-eager-lock", draw_half() || draw_half() ? "on" : "off"},
      {"read-policy", either("round-robin", "gfid-hash")},
      {"stripe-cache", either("0", "4")}};
  // In half of the histories heal takes the way of large files and directories, though all are small.
  group_options_["ashlar.heal-at-once"] = group_options_["stripe-cache"] == "4" ? "on" : "off";
}

std::vector<std::size_t> Volume::bricks() const {
  std::vector<std::size_t> all;
  for (const std::size_t group : groups_)
    for (std::size_t i = 0; i < shape_.replica; ++i) all.push_back(group * shape_.replica + i);
  return all;
}

void Volume::remove_leaving() {
  std::erase(groups_, *leaving_);
  leaving_.reset();
}

std::size_t Volume::place_of(std::size_t group) const {
  return static_cast<std::size_t>(std::ranges::find(groups_, group) - groups_.begin());
}

// --- Graphs -------------------------------------------------------------------------------------

GraphSpec Volume::brick_graph(std::size_t brick, const std::string& directory,
                              const std::string& boot_id) const {
  GraphSpec spec = {{"storage",
                     "storage/posix",
                     {{"directory", directory},
                      {"health-check-interval", "0"},
                      {"reserve", "0"},
                      {"hostname", "simulated"},
                      {"glusterd-uuid", node_uuid}},
                     {}}};
  if (shape_.has_quota)
    spec.push_back({"accounting",
                    "features/accounting",
                    {{"directory", directory}, {"server-quota", "on"}, {"quota-version", "1"}},
                    {"storage"}});
  spec.push_back({"disk", "test/disk", {}, {spec.back().name}});
  if (shape_.user != 0) spec.push_back({"rights", "features/access-control", {}, {"disk"}});
  if (shape_.is_arbiter(brick))
    spec.push_back({"arbiter", "features/arbiter", {}, {spec.back().name}});
  if (shape_.has_journal)
    spec.push_back({"changelog",
                    "features/changelog",
                    {{"changelog", "on"}, {"changelog-brick", directory}},
                    {spec.back().name}});
  spec.push_back({"locks", "features/locks", {}, {spec.back().name}});
  // A simulated brick is killed by stopping its graph, which must not count as a clean stop.
  OptionMap index = {{"index-base", directory + "/.glusterfs/indices"},
                     {"mount-id", boot_id},
                     {"record-clean-stop", "off"}};
  if (shape_.is_dispersed(brick / shape_.replica)) {
    index["xattrop64-watchlist"] = "trusted.ec.dirty";
  } else {
    index["xattrop-dirty-watchlist"] = "trusted.afr.dirty";
    index["xattrop-pending-watchlist"] = "trusted.afr.vol-";
  }
  spec.push_back({"index", "features/index", std::move(index), {"locks"}});
  if (!shape_.delegations.empty()) {
    const OptionMap options = {{"lease-file", directory + "/.glusterfs/leases"}};
    spec.push_back({"audit", "test/delegation-audit", {}, {"index"}});
    spec.push_back({"delegations", "features/delegations", options, {"audit"}});
    spec.push_back({"", "test/delegation-audit", {}, {"delegations"}});
  }
  spec.back().name = "/brick";
  spec.push_back({"server",
                  "protocol/server",
                  {{"transport-type", "sim"},
                   {"transport.sim.name", host(brick)},
                   {"auth.addr./brick.allow", "*"}},
                  {"/brick"}});
  if (shape_.has_streams) spec.back().options["ashlar.relay-peers"] = relay_peers(brick);
  if (shape_.has_journal || shape_.has_streams || shape_.has_check)
    spec.back().options.insert(
        {{"auth.login./brick.allow", "user"}, {"auth.login.user.password", "secret"}});
  return spec;
}

std::string Volume::relay_peers(std::size_t brick) const {
  std::string peers;
  for (std::size_t position = 0; position < shape_.replica; ++position) {
    const std::size_t peer = brick - brick % shape_.replica + position;
    if (peer == brick || shape_.is_arbiter(peer)) continue;
    peers += (peers.empty() ? "" : ",") + std::to_string(position) + "=" + host(peer) + ":/brick";
  }
  return peers;
}

/// Without its children. Groups are named by their place among those of their type, so they change their names when one before
/// them leaves.
XlatorSpec Volume::group_spec(std::size_t place, User user) const {
  const bool is_cold = shape_.is_cold(groups_[place]);
  const auto number =
      std::ranges::count_if(std::span(groups_).first(place),
                            [&](std::size_t group) { return shape_.is_cold(group) == is_cold; });
  const std::string type = shape_.is_dispersed(groups_[place]) ? "disperse"
                           : shape_.is_striped                 ? "stripe"
                                                               : "replicate";
  XlatorSpec spec{"vol-" + type + "-" + std::to_string(number),
                  "cluster/" + type,
                  is_cold ? cold_options_ : group_options_,
                  {}};
  if (user == User::healer && shape_.has_redundancy()) {
    spec.options["iam-self-heal-daemon"] = "on";
    spec.options["node-uuid"] = node_uuid;
    spec.options["heal-timeout"] = "5";
  }
  return spec;
}

OptionMap Volume::distribute_options(User user, const std::vector<std::string>& subvolumes) {
  OptionMap options = {{"min-free-disk", "0"}};
  if (leaving_) options["decommissioned-bricks"] = subvolumes[place_of(*leaving_)];
  if (shape_.has_clones) options["ashlar.clone-min-size"] = "1";
  if (shape_.has_classes)
    for (const std::size_t group : groups_)
      options["ashlar.classes"] += shape_.is_cold(group) ? "cold," : "default,";
  if (user == User::client || user == User::checker) return options;
  if (shape_.has_classes) options["ashlar.class-policy"] = policy.encode();
  constexpr int start = 1, start_force = 5, class_run = 16;
  if (user == User::class_run) {
    options["rebalance-cmd"] = std::to_string(class_run);
  } else {
    options["rebalance-cmd"] = std::to_string(leaving_ ? start_force : start);
    if (user != User::other_share) ++commit_hash_;
    options["commit-hash"] = std::to_string(commit_hash_);
  }
  if (user == User::first_share || user == User::other_share) {
    options["rebalance-share"] = user == User::first_share ? "first" : "other";
    options["node-uuid"] =
        node_uuid;  // all want the same files, as where they see different bricks
  }
  options["rebal-throttle"] = either("lazy", "normal");
  for (const auto& [name, value] : {std::pair("use-readdirp", "no"),
                                    {"lookup-unhashed", "yes"},
                                    {"assert-no-child-down", "yes"},
                                    {"readdir-optimize", "on"}})
    options[name] = value;
  return options;
}

GraphSpec Volume::graph_for(User user, const std::string& process) {
  GraphSpec spec;
  std::vector<std::string> tops;
  for (std::size_t place = 0; place < groups_.size(); ++place) {
    XlatorSpec top = group_spec(place, user);
    for (std::size_t i = 0; i < shape_.replica; ++i) {
      const std::size_t brick = groups_[place] * shape_.replica + i;
      OptionMap options = leaf_options_;
      options["transport-type"] = "sim";
      options["remote-host"] = host(brick) + "@" + process;
      options["remote-subvolume"] = "/brick";
      const std::string leaf = "leaf-" + std::to_string(brick);
      spec.push_back({leaf, "protocol/client", options, {}});
      spec.push_back({child(brick), "test/tap", {}, {leaf}});
      top.children.push_back(child(brick));
    }
    tops.push_back(shape_.replica > 1 ? top.name : top.children.front());
    if (shape_.replica > 1) spec.push_back(std::move(top));
  }
  if (user == User::healer) {
    spec.push_back({"daemon", "debug/io-stats", {}, tops});
    return spec;
  }
  if (groups_.size() > 1 || shape_.grows)
    spec.push_back({"vol-dht", "cluster/distribute", distribute_options(user, tops), tops});
  if (user != User::client && user != User::checker) return spec;
  if (shape_.has_journal)
    spec.push_back({"journal-tap", "test/journal-tap", {}, {spec.back().name}});
  if (shape_.is_sharded)
    spec.push_back({"vol-shard",
                    "features/shard",
                    {{"shard-block-size", std::to_string(shard_bytes)}},
                    {spec.back().name}});
  if (user == User::checker) return spec;
  if (shape_.has_bin)
    spec.push_back({"vol-recycle", "features/recycle", {{"days", "1"}}, {spec.back().name}});
  if (!shape_.delegations.empty()) {
    spec.push_back({"vol-delegations",
                    "performance/delegations",
                    {{"mode", shape_.delegations}},
                    {spec.back().name}});
    for (const std::size_t brick : bricks()) spec.back().children.push_back(child(brick));
  }
  spec.push_back({"vol-utime", "features/utime", {}, {spec.back().name}});
  return spec;
}

}  // namespace ashlar::sim
