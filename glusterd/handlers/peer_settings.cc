// Handlers of the commands that change and list the settings of single nodes.
#include <fmt/format.h>
#include <strings.h>

#include <string>
#include <utility>

#include "glusterd/commands/named_node.h"
#include "glusterd/handlers/handlers.h"

namespace ashlar::glusterd {
namespace {

/// Refuses a name that the other nodes have only in another case, which is probably a mistake.
Outcome<Void> check_label_case(const ClusterState& state, const Gfid& node, const std::string& key,
                               const std::string& name) {
  if (key != "rack" && key != "zone") return Void{};  // the command itself refuses these
  std::string similar;
  for (const auto& [uuid, other] : state.settings.nodes) {
    const std::string& used = key == "rack" ? other.rack : other.zone;
    if (uuid == node.text() || ::strcasecmp(used.c_str(), name.c_str()) != 0) continue;
    if (used == name) return Void{};
    similar = used;
  }
  if (similar.empty()) return Void{};
  return refuse(
      fmt::format("{0} {1} differs only in case from {0} {2} of another node; give "
                  "{0}={2}, or a different name",
                  key, name, similar));
}

Outcome<Json> label_peer(Services& services, const Fields& fields) {
  TRY(const Gfid node, named_node(services, fields));
  TRY(const KeyValues labels, fields.pairs("labels"));
  for (const auto& [key, name] : labels)
    TRY_VOID(check_label_case(services.cluster.state(), node, key, name));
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
      {cli_protocol::op::peer_labels, list_peer_labels, Access::inspect, false},
      {cli_protocol::op::peer_maintenance, set_peer_maintenance, Access::change, true},
  };
  return operations;
}

}  // namespace ashlar::glusterd
