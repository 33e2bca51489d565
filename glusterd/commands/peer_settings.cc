// Handlers of the commands that change and list the settings of single nodes.
#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>

#include "glusterd/commands/operation.h"

namespace ashlar::glusterd {
namespace {

using Json = nlohmann::json;

Outcome<Gfid> named_node(Services& services, const Fields& fields) {
  TRY(const std::string host, fields.text("hostname"));
  if (host == "localhost" || offload([&] { return services.node.is_local(host); }))
    return services.cluster.state().node;
  if (const std::optional<Pool::Node> node = services.pool.find_host(host))
    return node->contact.uuid;
  return refuse(fmt::format("{} is not part of cluster; see 'gluster pool list'", host));
}

Outcome<Json> label_peer(Services& services, const Fields& fields) {
  TRY(const Gfid node, named_node(services, fields));
  TRY(const KeyValues labels, fields.pairs("labels"));
  TRY_VOID(
      services.cluster.commit(LabelNode{.node = node, .labels = {labels.begin(), labels.end()}}));
  return Json::object();
}

Outcome<Json> set_peer_maintenance(Services& services, const Fields& fields) {
  TRY(const Gfid node, named_node(services, fields));
  TRY(const bool is_on, fields.boolean("on"));
  TRY_VOID(services.cluster.commit(SetMaintenance{.node = node, .is_on = is_on}));
  return Json::object();
}

Outcome<Json> list_peer_labels(Services& services, const Fields&) {
  const ClusterState& state = services.cluster.state();
  Json nodes = Json::array();
  const auto add = [&](const Gfid& uuid, const std::string& name) {
    const NodeSettings node = state.settings.of_node(uuid);
    nodes.push_back({{"uuid", uuid.text()},
                     {"hostname", name},
                     {"rack", node.rack},
                     {"zone", node.zone},
                     {"maintenance", node.is_in_maintenance}});
  };
  for (const Pool::Node& node : services.pool.others()) add(node.contact.uuid, node.name());
  add(state.node, "localhost");
  return Json{{"nodes", std::move(nodes)}};
}

}  // namespace

std::span<const Operation> peer_setting_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::peer_label, label_peer, Access::change, true},
      {cli_protocol::op::peer_labels, list_peer_labels, Access::read, false},
      {cli_protocol::op::peer_maintenance, set_peer_maintenance, Access::change, true},
  };
  return operations;
}

}  // namespace ashlar::glusterd
