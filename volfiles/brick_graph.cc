// Generates the volfile of a brick, from storage/posix up to protocol/server.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "volfiles/brick_place.h"
#include "volfiles/generate.h"
#include "volfiles/graph_builder.h"
#include "volfiles/has_lead.h"

namespace ashlar {
namespace {

// One brick graph under construction; each method adds one layer or a few that belong together.
class BrickGraph {
 public:
  BrickGraph(const Volume& volume, const Brick& brick, std::string_view working_directory)
      : graph_(volume, GraphSide::brick),
        volume_(volume),
        brick_(brick),
        geometry_(geometry_of(volume, brick)),
        working_directory_(working_directory),
        has_quota_(graph_.is_on("features.quota")) {}

  Volfile build(int shared_brick_count) {
    add_storage(shared_brick_count);
    add_change_tracking();
    add_access();
    add_notification_and_threads();
    add_accounting();
    add_optional();
    add_top();
    graph_.apply_options();
    set_generation(graph_, volume_);
    // The operator's storage.build-pgfid must not switch off what quota and trash need.
    if (needs_pgfid()) {
      graph_.blocks().front().set("update-link-count-parent", "on");
    }
    return graph_.take_finished();
  }

 private:
  // Quota finds a file's directory by gfid2path, which only a volume from GlusterFS can have off.
  bool needs_pgfid() const {
    return graph_.is_on("features.trash") || (has_quota_ && !graph_.is_on("storage.gfid2path"));
  }

  // Adds a layer, lets `fill` set its options, and stacks any debug xlators above it.
  void layer(std::string_view type, const std::function<void(VolumeBlock&)>& fill = {}) {
    VolumeBlock& block = graph_.stack(type);
    if (fill) fill(block);
    graph_.insert_injected(type.substr(type.rfind('/') + 1));
  }

  void add_storage(int shared_brick_count) {
    layer("storage/posix", [&](VolumeBlock& block) {
      block.set("directory", brick_.path);
      block.set("volume-id", volume_.id.text());
      if (volume_.xattr_form == XattrForm::user) block.set("xattr-form", "user");
      if (needs_pgfid()) {
        block.set("update-link-count-parent", "on");
      }
      graph_.copy_if_set(block, "storage.fips-mode-rchecksum", "fips-mode-rchecksum");
      block.set("shared-brick-count", std::to_string(shared_brick_count));
      graph_.copy_if_set(block, "features.ctime", "ctime");
      if (graph_.is_on("features.bitrot") && !is_arbiter(volume_, brick_)) set_bitrot(block);
    });
    if (is_arbiter(volume_, brick_)) layer("features/arbiter");
    layer("features/trash", [&](VolumeBlock& block) {
      block.set("trash-dir", graph_.value("features.trash-dir"));
      block.set("brick-path", brick_.path);
      block.set("trash-internal-op", graph_.value("features.trash-internal-op"));
    });
  }

  // storage/posix does the work of features/bitrot-stub and of GlusterFS's two daemons.
  void set_bitrot(VolumeBlock& posix) {
    posix.set("ashlar.bitrot", "on");
    if (geometry_of(volume_, brick_).type != VolumeType::distribute)
      posix.set("ashlar.has-peers", "on");
    if (graph_.value("features.scrub") == "pause") posix.set("ashlar.scrub-paused", "on");
    graph_.copy_if_set(posix, "features.scrub-throttle", "ashlar.scrub-throttle");
    graph_.copy_if_set(posix, "features.scrub-freq", "ashlar.scrub-frequency");
  }

  void add_change_tracking() {
    layer("features/changelog", [&](VolumeBlock& block) {
      block.set("changelog-brick", brick_.path);
      block.set("changelog-dir", brick_.path + "/.glusterfs/changelogs");
      if (graph_.is_on("changelog.changelog"))
        block.set("ashlar.brick-count", std::to_string(volume_.bricks.size()));
      block.set("changelog-notification", has_explicit_bitrot(volume_) ? "on" : "off");
    });
    layer("features/bitrot-stub", [&](VolumeBlock& block) {
      block.set("export", brick_.path);
      const bool is_stored = volume_.options.contains("features.bitrot");
      block.set("bitrot", is_stored ? graph_.value("features.bitrot") : "disable");
    });
  }

  void add_access() {
    if (graph_.is_on("features.acl")) layer("features/access-control");
    layer("features/locks");
    layer("features/worm");
    layer("features/read-only",
          [&](VolumeBlock& block) { block.set("read-only", graph_.value("features.read-only")); });
  }

  void add_notification_and_threads() {
    layer("features/leases");
    layer("features/upcall");
    layer("performance/io-threads");
    layer("features/selinux");
  }

  void add_accounting() {
    layer("features/marker", [&](VolumeBlock& block) {
      block.set("volume-uuid", volume_.id.text());
      const std::string place =
          volume_.is_snapshot() ? "/snaps/" + volume_.snapshot + '/' : std::string("/vols/");
      block.set("timestamp-file",
                fmt::format("{}{}{}/marker.tstamp", working_directory_, place, volume_.name));
      block.set("quota-version", std::to_string(volume_.quota_version));
    });
    layer("features/barrier");
    layer("features/index", [&](VolumeBlock& block) {
      block.set("index-base", brick_.path + "/.glusterfs/indices");
      if (geometry_.type == VolumeType::disperse) {
        block.set("xattrop64-watchlist", "trusted.ec.dirty");
      } else {
        block.set("xattrop-dirty-watchlist", "trusted.afr.dirty");
        block.set("xattrop-pending-watchlist", "trusted.afr." + volume_.subvolume_prefix() + '-');
        set_replicas(block);
      }
    });
    layer("features/quota", [&](VolumeBlock& block) {
      block.set("volume-uuid", volume_.name);  // GlusterFS puts the name here
      block.set("server-quota", has_quota_ ? "on" : "off");
    });
  }

  void add_optional() {
    if (graph_.is_on("network.compression")) {
      layer("features/cdc", [](VolumeBlock& block) { block.set("mode", "server"); });
    }
    if (graph_.is_on("features.tag-namespaces")) layer("features/namespace");
    if (graph_.is_on("features.sdfs")) {
      layer("features/sdfs", [](VolumeBlock& block) { block.set("pass-through", "false"); });
    }
  }

  void add_top() {
    VolumeBlock& stats = graph_.add(brick_.path, "debug/io-stats", {graph_.top()});
    stats.set("unique-id", brick_.path);
    stats.set("volume-id", volume_.id.text());
    stats.set("log-level", graph_.value("diagnostics.brick-log-level"));
    stats.set("threads", graph_.value("config.brick-threads"));
    graph_.insert_injected("io-stats");

    VolumeBlock& server = add_server(graph_, brick_.path, transport_text(volume_.transport));
    graph_.copy_if_set(server, "auth.ssl-allow", "auth.login." + brick_.path + ".ssl-allow");
    server.set("auth.addr." + brick_.path + ".allow", graph_.value("auth.allow"));
    graph_.copy_if_set(server, "auth.reject", "auth.addr." + brick_.path + ".reject");
    if (const std::string peers = relay_peers(); !peers.empty())
      server.set("ashlar.relay-peers", peers);
    if (volume_.is_snapshot()) server.set("ashlar.is-snapshot", "on");
    server.set("ashlar.brick-id", id_of(volume_, brick_));
    server.set("ashlar.place", place_of(volume_, brick_));
    set_replicas(server);
    if (has_lead(volume_, geometry_)) set_partner(server);
  }

  // The identity of the pair has no host names, because those can change while the bricks run.
  void set_partner(VolumeBlock& server) const {
    std::string pair = volume_.id.text();
    for (const Brick& brick : own_set()) {
      pair += fmt::format("+{}:{}", brick.node.text(), brick.path);
      if (brick.id == brick_.id) continue;
      server.set("ashlar.partner", brick.host + ':' + brick.path);
      server.set("ashlar.partner-name", leaf_name(volume_, brick));
    }
    server.set("ashlar.pair-id", pair);
  }

  // Names the bricks of a set that can gain replicas. A brick without replicas is such a set too.
  void set_replicas(VolumeBlock& block) const {
    if (geometry_.type == VolumeType::disperse || volume_.is_snapshot()) return;
    std::vector<std::string> names;
    for (const Brick& brick : own_set()) names.push_back(leaf_name(volume_, brick));
    block.set("ashlar.replicas", fmt::format("{}", fmt::join(names, ",")));
  }

  std::span<const Brick> own_set() const {
    for (const std::span<const Brick> set : brick_sets(volume_))
      if (std::ranges::count(set, brick_.id, &Brick::id) != 0) return set;
    return {&brick_, 1};
  }

  // The other data bricks of this brick's replica set, which it reaches over TCP. A name with a
  // comma cannot be listed, so such a set does not relay.
  std::string relay_peers() const {
    if (geometry_.type != VolumeType::replicate || volume_.transport == VolumeTransport::rdma ||
        volume_.is_snapshot() || is_arbiter(volume_, brick_) ||
        graph_.value("cluster.relay-writes") == "off")
      return {};
    std::vector<std::string> peers;
    const std::span<const Brick> set = own_set();
    for (std::size_t position = 0; position < set.size() - geometry_.arbiter; ++position) {
      const Brick& peer = set[position];
      if (peer.path.contains(',')) return {};
      if (peer.id != brick_.id)
        peers.push_back(fmt::format("{}={}:{}", position, peer.host, peer.path));
    }
    return fmt::format("{}", fmt::join(peers, ","));
  }

  GraphBuilder graph_;
  const Volume& volume_;
  const Brick& brick_;
  Geometry geometry_;
  std::string_view working_directory_;
  bool has_quota_;
};

}  // namespace

Volfile brick_volfile(const Volume& volume, const Brick& brick, int shared_brick_count,
                      std::string_view working_directory) {
  return BrickGraph(volume, brick, working_directory).build(shared_brick_count);
}

}  // namespace ashlar
