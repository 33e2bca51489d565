// Handlers of peer probe, accept, detach, replace, recover and status, and of pool list.
#include "glusterd/handlers/peer.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <set>

#include "glusterd/commands/new_bricks.h"
#include "glusterd/credentials/survey.h"
#include "glusterd/handlers/handlers.h"

namespace ashlar::glusterd {
namespace {

// Peers from an adopted GlusterFS working directory are listed too, although this node is
// standalone until it has probed them.
Json peers_json(const Services& services) {
  Json peers = Json::array();
  for (const Peer& peer : services.cluster.state().peers) {
    const std::optional<Pool::Node> node = services.pool.find(peer.uuid);
    peers.push_back({{"uuid", peer.uuid.text()},
                     {"hostname", peer.hostnames.empty() ? "" : peer.hostnames.front()},
                     {"hostnames", peer.hostnames},
                     {"connected", node && node->is_connected},
                     {"state", peer.state},
                     {"state_str", peer_state_text(peer.state)}});
  }
  return peers;
}

Outcome<Json> peer_status(Services& services, const Fields&) {
  return Json{{"peers", peers_json(services)}};
}

Outcome<Json> pool(Services& services, const Fields&) {
  const Gfid node = services.cluster.state().node;
  return Json{{"peers", peers_json(services)}, {"local", {{"uuid", node.text()}}}};
}

Outcome<Json> probe(Services& services, const Fields& fields) {
  TRY(const std::string host, fields.text("hostname"));
  const std::string token = fields.text("token").value_or("");
  if (services.own_names.includes(host))
    return Json{{"message", "Probe on localhost not needed"}, {"op_errno", 1}};
  for (const Pool::Node& node : services.pool.others()) {
    if (!has_name(node.contact, host)) continue;
    if (services.pool.is_reinstalled(node)) return not_connected(host, true);
    return Json{{"message", fmt::format("Host {} port {} already in peer list", host,
                                        cli_protocol::management_port)},
                {"op_errno", 2}};
  }
  TRY(std::string message, services.pool.probe(host, token));
  return Json{{"message", std::move(message)}};
}

Outcome<Json> accept(Services& services, const Fields& fields) {
  if (const std::string host = fields.text("hostname").value_or(""); !host.empty()) {
    TRY_VOID(services.pool.accept_probe_from(host));
    return Json{{"hostname", host}};
  }
  TRY(std::string token, services.pool.issue_join_token());
  return Json{{"token", std::move(token)}};
}

Outcome<Json> replace_peer(Services& services, const Fields& fields) {
  TRY(const std::string host, fields.text("hostname"));
  if (services.own_names.includes(host))
    return refuse(fmt::format("{} is localhost; run the command on another node of the pool", host),
                  1);
  TRY(const Gfid uuid, services.pool.replace(host, fields.text("token").value_or("")));
  Json empty = Json::array();
  const auto volumes = services.cluster.state().volumes;
  for (const auto& [name, record] : volumes) {
    for (const Brick& brick : record.volume.bricks) {
      if (brick.node != uuid || is_claimed(services, brick)) continue;
      empty.push_back({{"volume", name},
                       {"brick", brick_name(brick)},
                       {"is_started", record.volume.status == VolumeStatus::started}});
    }
  }
  return Json{{"empty_bricks", std::move(empty)}};
}

/// Volumes admit root's clients on a node by its credential or by the keyword in auth.allow. Both
/// end with the detach. Suspends.
Outcome<Void> check_no_client_loses_access(Services& services, const Pool::Node& node) {
  const ClusterState& state = services.cluster.state();
  if (!node.is_connected) return Void{};
  for (const auto& [name, record] : state.volumes)
    if (std::ranges::count(record.volume.bricks, node.contact.uuid, &Brick::node) > 0)
      return Void{};  // Pool::detach() refuses
  const std::set<std::string> used = volumes_used_as_node(services, node);
  if (used.empty()) return Void{};
  if (!services.cluster.state().settings.access.is_secured())
    return refuse(fmt::format(
        "clients on {0} are admitted only because it is a node, and would lose access to:\n  {1}\n"
        "Unmount them there, or run 'gluster volume allow VOLNAME {0}' for each volume. 'gluster "
        "peer detach {0} force' can disconnect these clients, which lose their locks and unsent "
        "writes",
        node.name(), fmt::join(used, "\n  ")));
  return refuse(fmt::format(
      "clients on {0} use the credential of that node, and would lose access to:\n  {1}\nUnmount "
      "them there, or mount them again from another server with a credential from 'gluster volume "
      "authorize'. 'gluster peer detach {0} force' disconnects these clients, which lose their "
      "locks and unsent writes",
      node.name(), fmt::join(used, "\n  ")));
}

Outcome<Json> detach(Services& services, const Fields& fields) {
  TRY(const std::string host, fields.text("hostname"));
  const bool force = fields.boolean("force").value_or(false);
  if (services.own_names.includes(host)) return refuse(fmt::format("{} is localhost", host), 1);
  const std::optional<Pool::Node> node = services.pool.find_host(host);
  if (!node) return refuse(fmt::format("{} is not part of cluster", host), 2);
  if (!force) TRY_VOID(check_no_client_loses_access(services, *node));
  TRY_VOID(services.pool.detach(*node, force));
  const PoolSettings& settings = services.cluster.state().settings;
  if (settings.nodes.empty() && settings.spares.empty()) return Json::object();
  if (const auto dropped = services.cluster.commit(ForgetNode{node->contact.uuid}); !dropped)
    return refuse(fmt::format("{} is detached, but its labels and spares are still listed: {}",
                              host, dropped.error().text));
  return Json::object();
}

Outcome<Json> recover(Services& services, const Fields& fields) {
  TRY(const std::vector<std::string> lost, fields.texts("lost"));
  TRY(const bool forgets, fields.boolean("forget"));
  if (forgets) {
    TRY_VOID(services.pool.forget());
  } else {
    TRY_VOID(services.pool.recover(lost));
  }
  return Json::object();
}

}  // namespace

std::unexpected<CommandError> not_connected(const std::string& host, bool is_reinstalled) {
  if (!is_reinstalled)
    return refuse(fmt::format("Host {} not connected", host), cli_protocol::op_errno::node_down);
  return refuse(fmt::format("Host {} not connected: the glusterd there is not the node that joined "
                            "the pool. {}",
                            host, replace_advice(host)),
                cli_protocol::op_errno::node_down);
}

std::string peer_state_text(std::uint32_t state) {
  static constexpr std::array<std::string_view, 11> texts = {"Establishing Connection",
                                                             "Probe Sent to Peer",
                                                             "Probe Received from Peer",
                                                             "Peer in Cluster",
                                                             "Accepted peer request",
                                                             "Sent and Received peer request",
                                                             "Peer Rejected",
                                                             "Peer detach in progress",
                                                             "Probe Received from peer",
                                                             "Connected to Peer",
                                                             "Peer is connected and Accepted"};
  return std::string(state < texts.size() ? texts[state] : "Invalid State");
}

std::span<const Operation> peer_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::peer_status, peer_status, Access::inspect, false},
      {cli_protocol::op::pool_list, pool, Access::inspect, false},
      {cli_protocol::op::peer_probe, probe, Access::change, true},
      {cli_protocol::op::peer_accept, accept, Access::change, true},
      {cli_protocol::op::peer_detach, detach, Access::change, true},
      {cli_protocol::op::peer_replace, replace_peer, Access::change, true},
      {cli_protocol::op::peer_recover, recover, Access::change, true},
  };
  return operations;
}

}  // namespace ashlar::glusterd
