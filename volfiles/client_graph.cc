// Generates the volfile of a client, from protocol/client up to debug/io-stats.
#include "volfiles/generate.h"
#include "volfiles/graph_builder.h"
#include "volfiles/option_value.h"

namespace ashlar {
namespace {

// What kind of client the graph is for.
struct ClientKind {
  bool is_trusted = false;
  VolumeTransport transport = VolumeTransport::tcp;
  bool is_proxy = false;       // runs in gfproxyd
  bool is_proxy_user = false;  // talks to gfproxyd
};

class ClientGraph {
 public:
  ClientGraph(const Volume& volume, const ClientKind& kind)
      : graph_(volume, GraphSide::client),
        volume_(volume),
        kind_(kind),
        leaf_style_{.transport = kind.transport, .has_credentials = kind.is_trusted} {}

  Volfile build() {
    if (kind_.is_proxy_user) {
      add_leaf(graph_, volume_.name + "-gfproxy-client", "", proxy_name(), leaf_style_);
    } else {
      add_cluster();
    }
    add_features();
    add_performance();
    add_top();
    graph_.apply_options();
    set_send_gids(graph_);
    if (!kind_.is_proxy) set_generation(graph_, volume_);
    apply_overrides();
    return graph_.take_finished();
  }

 private:
  std::string proxy_name() const { return "gfproxyd-" + volume_.name; }

  bool has_parallel_readdir() const {
    return graph_.is_on("performance.parallel-readdir") &&
           graph_.is_on("performance.readdir-ahead");
  }

  void add_cluster() {
    std::vector<std::string> children = add_groups(graph_, leaf_style_, [](VolumeBlock&) {});
    if (has_parallel_readdir()) {
      for (std::size_t i = 0; i < children.size(); ++i) {
        std::string name = volume_.name + "-readdir-ahead-" + std::to_string(i);
        VolumeBlock& block = graph_.add(name, "performance/readdir-ahead", {children[i]});
        block.set("performance.readdir-ahead", "on");
        children[i] = std::move(name);
      }
      readdir_ahead_count_ = children.size();
    }
    add_distribute(graph_, volume_.name + "-dht", std::move(children));
    keep_older_clients_off_plain_bricks(graph_.blocks().back());
    if (graph_.is_on("features.cloudsync")) graph_.stack("features/cloudsync");
  }

  // GlusterFS's clients and earlier releases put new directories, or the overflow of a full class,
  // on any subvolume that is not decommissioned. In a redundant volume, the plain bricks are
  // therefore declared decommissioned, and an option that these clients ignore takes that back.
  void keep_older_clients_off_plain_bricks(VolumeBlock& distribute) const {
    if (!first_geometry(volume_).is_redundant()) return;
    std::string plain;
    bool has_alternative = false;
    auto name = distribute.subvolumes.begin();
    for (const std::span<const Brick> group : brick_groups(volume_)) {
      const std::string& subvolume = *name++;
      if (group.front().is_decommissioned) continue;
      if (geometry_of(volume_, group.front()).is_redundant())
        has_alternative = true;
      else
        plain.append(plain.empty() ? "" : ",").append(subvolume);
    }
    if (plain.empty() || !has_alternative) return;
    const std::string* leaving = distribute.option("decommissioned-bricks");
    distribute.set("decommissioned-bricks", leaving == nullptr ? plain : *leaving + "," + plain);
    distribute.set("ashlar.staying-bricks", plain);
  }

  void add_features() {
    if (graph_.is_on("features.shard")) graph_.stack("features/shard");
    if (graph_.is_on("features.ctime")) graph_.stack("features/utime");
    if (volume_.is_snapshot()) graph_.stack("features/read-only");
    if (graph_.is_on("network.compression") && !kind_.is_proxy_user) {
      graph_.stack("features/cdc").set("mode", "client");
    }
    if (kind_.is_proxy_user) graph_.stack("features/quiesce");
  }

  // A client of the proxy keeps only write-behind; the proxy has the rest.
  void add_performance() {
    const auto stack_if_on = [&](std::string_view key, std::string_view type) {
      if (graph_.is_on(key)) graph_.stack(type);
    };
    if (!kind_.is_proxy) stack_if_on("performance.write-behind", "performance/write-behind");
    if (kind_.is_proxy_user) return;
    stack_if_on("performance.read-ahead", "performance/read-ahead");
    if (!has_parallel_readdir()) {
      stack_if_on("performance.readdir-ahead", "performance/readdir-ahead");
    }
    stack_if_on("performance.io-cache", "performance/io-cache");
    stack_if_on("performance.open-behind", "performance/open-behind");
    stack_if_on("performance.quick-read", "performance/quick-read");
    stack_if_on("performance.nl-cache", "performance/nl-cache");
    stack_if_on("performance.stat-prefetch", "performance/md-cache");
    stack_if_on("performance.client-io-threads", "performance/io-threads");
  }

  void add_top() {
    if (graph_.is_on("features.uss") && !volume_.is_snapshot()) {
      std::string below = graph_.top();
      std::string leaf = volume_.name + "-snapd-client";
      add_leaf(graph_, leaf, "", "snapd-" + volume_.name, leaf_style_);
      graph_.add(volume_.name + "-snapview-client", "features/snapview-client",
                 {std::move(below), std::move(leaf)});
    }
    graph_.insert_injected("client");
    add_io_stats(graph_, kind_.is_proxy ? proxy_name() : volume_.name, {graph_.top()},
                 GraphSide::client);
    if (kind_.is_proxy) add_server(graph_, proxy_name(), transport_text(volume_.transport));
  }

  // Sets the options whose value in a block differs from the volume's option.
  void apply_overrides() {
    for (VolumeBlock& block : graph_.blocks()) {
      if (block.type == "features/read-only") block.set("read-only", "on");
      if (block.type == "performance/readdir-ahead" && readdir_ahead_count_ > 0) {
        // The configured limit is divided among the instances.
        const auto bytes = parse_size(graph_.value("performance.rda-cache-limit"));
        if (bytes) {
          block.set("rda-cache-limit", std::to_string(*bytes / readdir_ahead_count_) + 'B');
        }
      }
    }
  }

  GraphBuilder graph_;
  const Volume& volume_;
  ClientKind kind_;
  LeafStyle leaf_style_;
  std::size_t readdir_ahead_count_ = 0;  // those below distribute
};

}  // namespace

Volfile client_volfile(const Volume& volume, bool is_trusted) {
  return client_volfile(volume, is_trusted, default_transport(volume));
}

Volfile client_volfile(const Volume& volume, bool is_trusted, VolumeTransport transport) {
  return ClientGraph(volume, {.is_trusted = is_trusted, .transport = transport}).build();
}

Volfile gfproxyd_volfile(const Volume& volume) {
  return ClientGraph(volume,
                     {.is_trusted = true, .transport = default_transport(volume), .is_proxy = true})
      .build();
}

Volfile gfproxy_client_volfile(const Volume& volume) {
  // The proxy is spoken to over tcp whatever the volume's bricks use.
  return ClientGraph(volume, {.is_trusted = true, .is_proxy_user = true}).build();
}

}  // namespace ashlar
