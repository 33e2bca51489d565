// Handler of peer rename, which gives a node and all its bricks another host name.
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "glusterd/commands/checks/brick_rules.h"
#include "glusterd/commands/named_node.h"
#include "glusterd/handlers/handlers.h"
#include "protocol/cli_protocol.h"

namespace ashlar::glusterd {
namespace {

/// The name is not resolved, because it may no longer exist.
Outcome<Gfid> node_called(const Services& services, const std::string& host) {
  const ClusterState& state = services.cluster.state();
  for (const auto& [name, record] : state.volumes)
    for (const Brick& brick : record.volume.bricks)
      if (brick.host == host) return brick.node;
  if (std::ranges::count(services.pool.own_contact().hostnames, host) > 0) return state.node;
  for (const Pool::Node& node : services.pool.others())
    if (std::ranges::count(node.contact.hostnames, host) > 0) return node.contact.uuid;
  return refuse(fmt::format(
      "no node or brick has the host name {}; see 'gluster peer status' and 'gluster volume info'",
      host));
}

/// Suspends.
Outcome<Void> check_new_host_name(Services& services, const RenameHost& command) {
  TRY_VOID(check_brick_characters(command.to + ":/"));
  if (command.to == command.from) return refuse("the new name is the same as the old one");
  if (command.to == "localhost" || command.to == "::1" || command.to.starts_with("127."))
    return refuse(fmt::format("other hosts cannot reach a node as {}", command.to));
  const std::optional<Pool::Node> peer = services.pool.find(command.node);
  if (peer ? !services.pool.answers_at(*peer, command.to)
           : node_of_host(services, command.to) != command.node ||
                 offload([&] { return addresses_of(command.to).empty(); }))
    return refuse(
        fmt::format("{} does not lead to the node {}; correct /etc/hosts or the name service",
                    command.to, command.from));
  if (peer && !peer->is_connected)
    return refuse(fmt::format("{} is not connected; run 'gluster peer probe {}' first",
                              command.from, command.to),
                  cli_protocol::op_errno::node_down);
  return Void{};
}

std::vector<Brick> bricks_called(const Volume& volume, const Gfid& node, const std::string& host) {
  std::vector<Brick> bricks = volume.bricks;
  std::erase_if(bricks, [&](const Brick& one) { return one.node != node || one.host != host; });
  return bricks;
}

/// The host name is part of the identity of a brick process, so the bricks restart. Suspends.
Outcome<Void> rename_bricks(Services& services, const RenameHost& command) {
  std::vector<Volume> started;
  for (const auto& [name, record] : services.cluster.state().volumes)
    if (record.volume.status == VolumeStatus::started &&
        !bricks_called(record.volume, command.node, command.from).empty())
      started.push_back(record.volume);
  for (const Volume& volume : started)
    services.bricks.stop(volume, bricks_called(volume, command.node, command.from));
  const Outcome<Change> committed = services.cluster.commit(command);
  Outcome<Void> restarted = Void{};
  for (const Volume& before : started) {
    const VolumeRecord* record = services.cluster.state().find(before.name);
    if (record == nullptr || record->volume.status != VolumeStatus::started) continue;
    const Volume volume = record->volume;
    const std::vector<Brick> bricks =
        bricks_called(volume, command.node, committed ? command.to : command.from);
    if (const Outcome<Void> one = services.bricks.start(volume, bricks, false); !one)
      restarted = refuse(fmt::format(
          "the bricks have the new name, but do not all run: {}. After you have fixed the cause, "
          "run 'gluster volume start {} force' and repeat this command",
          one.error().text, volume.name));
  }
  TRY_VOID(committed);
  return restarted;
}

// The node keeps its old name until the end, so that an interrupted command can be repeated.
Outcome<nlohmann::json> rename_peer(Services& services, const Fields& fields) {
  RenameHost command;
  TRY(command.from, fields.text("hostname"));
  TRY(command.to, fields.text("new_hostname"));
  TRY(command.node, node_called(services, command.from));
  TRY_VOID(check_new_host_name(services, command));
  TRY_VOID(services.cluster.preview(command));
  if (!services.pool.has_majority())
    return refuse("this node does not reach a majority of the pool; see 'gluster peer status'");
  TRY_VOID(rename_bricks(services, command));
  TRY_VOID(services.pool.rename(command.node, command.from, command.to));
  return nlohmann::json::object();
}

}  // namespace

std::span<const Operation> peer_rename_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::peer_rename, rename_peer, Access::change, true},
  };
  return operations;
}

}  // namespace ashlar::glusterd
