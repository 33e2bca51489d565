// The graphs of the daemons that work on volumes: self-heal, rebalance and snapshots.
#include "volfiles/generate.h"
#include "volfiles/graph_builder.h"

namespace ashlar {
namespace {

// The xlator types that get the volume's options here. Statistics options are for clients only.
bool is_cluster_type(std::string_view type) {
  return type.starts_with("cluster/") || type == "protocol/client";
}

// Clients may leave healing to the daemon; the daemon itself always heals everything.
void force_healing(VolumeBlock& block) {
  if (block.type != "cluster/replicate") return;
  block.set("background-self-heal-count", "0");
  block.set("metadata-self-heal", "on");
  block.set("data-self-heal", "on");
  block.set("entry-self-heal", "on");
}

void set_self_heal_options(const GraphBuilder& graph, VolumeBlock& block) {
  force_healing(block);
  block.set("self-heal-daemon", "enable");
  if (block.type == "cluster/replicate") {
    graph.copy_if_set(block, "cluster.self-heal-daemon", "self-heal-daemon");
  }
  graph.copy_if_set(block, "cluster.heal-timeout", "heal-timeout");
}

}  // namespace

Volfile self_heal_volfile(const Volume& whole) {
  const Volume volume = redundant_part(whole);
  GraphBuilder graph(volume, GraphSide::client);
  std::vector<std::string> groups =
      add_sets(graph, {.transport = default_transport(volume)},
               [&](VolumeBlock& block) { set_self_heal_options(graph, block); });
  add_io_stats(graph, volume.name, std::move(groups), GraphSide::client);
  graph.apply_options(is_cluster_type);
  for (VolumeBlock& block : graph.blocks()) {
    if (block.type != "cluster/replicate" && block.type != "cluster/disperse") continue;
    force_healing(block);  // again: apply_options has just set the clients' values
    block.set("iam-self-heal-daemon", "yes");
  }
  set_generation(graph, whole);
  return graph.take_finished();
}

Volfile rebalance_volfile(const Volume& volume) {
  GraphBuilder graph(volume, GraphSide::client);
  add_distribute(graph, volume.name + "-dht",
                 add_groups(graph, {.transport = default_transport(volume)}, [](VolumeBlock&) {}));
  if (!volume.class_policy.empty())
    graph.blocks().back().set("ashlar.class-policy", volume.class_policy);
  add_io_stats(graph, volume.name, {graph.top()}, GraphSide::client);
  graph.apply_options();
  set_generation(graph, volume);
  return graph.take_finished();
}

Volfile snapd_volfile(const Volume& volume) {
  GraphBuilder graph(volume, GraphSide::client);
  graph.stack("features/snapview-server").set("volname", volume.name);
  graph.stack("performance/io-threads");
  const std::string name = "snapd-" + volume.name;
  add_io_stats(graph, name, {graph.top()}, GraphSide::client);
  VolumeBlock& server = add_server(graph, name, transport_text(default_transport(volume)));
  // The daemon has the volume's credentials, so it must admit clients as the bricks do.
  server.set("auth.addr." + name + ".allow", graph.value("auth.allow"));
  graph.copy_if_set(server, "auth.reject", "auth.addr." + name + ".reject");
  graph.copy_if_set(server, "auth.ssl-allow", "auth.login." + name + ".ssl-allow");
  graph.copy_if_set(server, "server.ssl", "transport.socket.ssl-enabled");
  server.set("rpc-auth-allow-insecure", graph.value("server.allow-insecure"));
  for (const std::string key : {"root-squash", "all-squash", "anonuid", "anongid", "manage-gids"})
    graph.copy_if_set(server, "server." + key, key);
  return graph.take_finished();
}

}  // namespace ashlar
