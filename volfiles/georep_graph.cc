// Generates the graphs of geo-replication. They have no features/shard, so shards are copied as
// ordinary files, and no caches.
#include "volfiles/georep_graph.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "volfiles/georep_links.h"
#include "volfiles/graph_builder.h"

namespace ashlar {
namespace {

void add_georep_cluster(GraphBuilder& graph) {
  const Volume& volume = graph.volume();
  add_distribute(graph, volume.name + "-dht",
                 add_groups(graph, {.transport = default_transport(volume)}, [](VolumeBlock&) {}));
  graph.apply_options();
  set_generation(graph, volume);
}

void add_georep_link(GraphBuilder& graph, const GeorepTarget& target) {
  VolumeBlock& link = add_leaf(graph, graph.volume().name + "-secondary", target.host,
                               georep_receiver_name(target.volume), {.has_credentials = false});
  link.set("transport.socket.ssl-enabled", "on");
  link.set("ashlar.reconnect-wait", "0");
  link.set("ashlar.near-links", "off");
  link.set("ashlar.near-reads", "off");
  if (!target.id.is_null()) link.set("volume-id", target.id.text());
}

/// A worker keeps a connection to each of these hosts, so a large pool names only some.
std::string georep_receiver_hosts(const Volume& secondary) {
  constexpr std::size_t hosts_max = 8;
  std::vector<Gfid> nodes;
  std::string hosts;
  for (const Brick& brick : secondary.bricks) {
    if (nodes.size() == hosts_max || std::ranges::find(nodes, brick.node) != nodes.end()) continue;
    nodes.push_back(brick.node);
    hosts += (hosts.empty() ? "" : ",") + brick.host;
  }
  return hosts;
}

}  // namespace

Volfile georep_link_volfile(const Volume& primary, const GeorepTarget& target) {
  GraphBuilder graph(primary, GraphSide::client);
  add_georep_link(graph, target);
  return graph.take_finished();
}

Volfile georep_worker_volfile(const Volume& primary, const GeorepTarget& target,
                              const Gfid& generation, std::int64_t checkpoint_s) {
  GraphBuilder graph(primary, GraphSide::client);
  add_georep_cluster(graph);
  std::string cluster = graph.top();
  add_georep_link(graph, target);
  VolumeBlock& worker =
      graph.add(primary.name + "-georep", "features/georep", {std::move(cluster), graph.top()});
  worker.set("primary-id", primary.id.text());
  worker.set("sharded", graph.is_on("features.shard") ? "on" : "off");
  if (!generation.is_null()) worker.set("generation", generation.text());
  worker.set("checkpoint", std::to_string(checkpoint_s));
  return graph.take_finished();
}

void add_georep_links(Volfile& worker, const std::vector<std::string>& hosts) {
  VolumeBlock top = std::move(worker.volumes.back());
  worker.volumes.pop_back();
  const VolumeBlock first = worker.volumes.back();
  for (const std::string& host : hosts) {
    if (host == *first.option("remote-host")) continue;
    VolumeBlock& link = worker.volumes.emplace_back(first);
    link.name += '-' + std::to_string(top.subvolumes.size());
    link.set("remote-host", host);
    top.subvolumes.push_back(link.name);
  }
  worker.volumes.push_back(std::move(top));
}

Volfile georep_receiver_volfile(const Volume& secondary, const GeorepAcceptance& acceptance) {
  GraphBuilder graph(secondary, GraphSide::client);
  add_georep_cluster(graph);
  if (graph.is_on("features.ctime")) graph.stack("features/utime");
  std::vector<std::string> children = {graph.top()};
  for (const Brick& brick : secondary.bricks) children.push_back(leaf_name(secondary, brick));
  const std::string name = georep_receiver_name(secondary.name);
  VolumeBlock& receiver = graph.add(name, "features/georep-receiver", std::move(children));
  receiver.set("volume-name", secondary.name);
  receiver.set("volume-id", secondary.id.text());
  receiver.set("hosts", georep_receiver_hosts(secondary));
  receiver.set("acceptance", acceptance.id.text());
  receiver.set("force", acceptance.is_forced ? "on" : "off");
  receiver.set("sharded", graph.is_on("features.shard") ? "on" : "off");
  VolumeBlock& server = add_server(graph, name, "tcp");
  graph.copy_if_set(server, "transport.address-family", "transport.address-family");
  server.set("transport.socket.ssl-enabled", "on");
  server.set("auth.login." + name + ".ssl-allow", acceptance.names);
  server.set("rpc.outstanding-rpc-limit", "256");
  return graph.take_finished();
}

}  // namespace ashlar
