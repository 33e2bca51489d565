// Handler of volume status. It reports this node's processes; forwarding.cc adds those of the
// peers.
#include <fmt/format.h>

#include <algorithm>

#include "glusterd/commands/client_kinds.h"
#include "glusterd/handlers/handlers.h"
#include "glusterd/services/brick_directory.h"
#include "glusterd/snapshots/snapshot_daemon.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

struct Query {
  std::string volume;
  std::string process;
  std::string what;
};

Json detail_json(const Brick& brick) {
  const FileSystemFacts facts = offload([&] { return file_system_of(brick.path); });
  Json detail = {{"fs_name", facts.type},
                 {"device", facts.device},
                 {"mount_options", facts.mount_options},
                 {"inode_size", ""}};
  if (facts.block_size == 0) return detail;
  detail["block_size"] = facts.block_size;
  detail["size_total"] = facts.bytes_total;
  detail["size_free"] = facts.bytes_free;
  detail["inodes_total"] = facts.inodes_total;
  detail["inodes_free"] = facts.inodes_free;
  return detail;
}

bool is_asked_of_bricks(const std::string& what) {
  return !what.empty() && what != "detail" && what != "tasks";
}

Json brick_node(Services& services, const Volume& volume, const Brick& brick) {
  const Bricks::Facts facts = services.bricks.facts_of(volume.name, brick);
  return {{"kind", "brick"},
          {"hostname", brick.host},
          {"path", brick.path},
          {"peerid", brick.node.text()},
          {"online", facts.is_online},
          {"port", facts.port},
          {"rdma_port", facts.rdma_port},
          {"pid", facts.pid}};
}

// Of these daemons, only the self-heal daemon exists.
Outcome<Void> check_daemon(const Volume& volume, const std::string& process) {
  if (process == "nfs" && is_enabled(volume, "nfs.disable"))
    return refuse(fmt::format("NFS server is disabled for volume {}", volume.name));
  if (process == "shd" && !is_self_heal_compatible(volume))
    return refuse(fmt::format("Volume {} is not Self-heal compatible", volume.name));
  if (process == "shd" && !is_self_heal_enabled(volume))
    return refuse(fmt::format("Self-heal Daemon is disabled for volume {}", volume.name));
  if (process == "quotad" && !is_enabled(volume, "features.quota"))
    return refuse(fmt::format("Volume {} does not have quota enabled", volume.name));
  if (process == "bitd" && !is_enabled(volume, "features.bitrot"))
    return refuse(fmt::format("Volume {} does not have bitrot enabled", volume.name));
  if (process == "scrub" && !is_enabled(volume, "features.bitrot")) {
    return refuse(fmt::format(
        "Volume {} does not have bitrot enabled. Scrubber will be enabled automatically "
        "if bitrot is enabled",
        volume.name));
  }
  if (process == "snapd" && !is_enabled(volume, "features.uss"))
    return refuse(fmt::format("Volume {} does not have uss enabled", volume.name));
  return Void{};
}

Json self_heal_node(Services& services, const Volume& volume) {
  const SelfHeal::Facts facts = services.self_heal.facts_of(volume.name);
  return {{"kind", "shd"},
          {"hostname", "localhost"},
          {"path", ""},
          {"peerid", services.cluster.state().node.text()},
          {"online", facts.is_online},
          {"port", 0},
          {"rdma_port", 0},
          {"pid", facts.pid}};
}

// The bricks do the work of GlusterFS's bitrot daemons, so a row shows one of their processes.
void add_bitrot_nodes(Services& services, const Volume& volume, const std::string& process,
                      Json& nodes) {
  const std::vector<Brick> bricks = services.bricks.local_bricks(volume);
  const bool is_shown =
      process.empty() ? has_explicit_bitrot(volume) : is_enabled(volume, "features.bitrot");
  if (!is_shown || bricks.empty()) return;
  Bricks::Facts facts;
  for (const Brick& brick : bricks)
    if (!facts.is_online) facts = services.bricks.facts_of(volume.name, brick);
  for (const char* kind : {"bitd", "scrub"}) {
    if (!process.empty() && process != kind) continue;
    nodes.push_back(self_heal_node(services, volume));
    nodes.back().update({{"kind", kind}, {"online", facts.is_online}, {"pid", facts.pid}});
  }
}

Json snapshot_daemon_node(Services& services, const Volume& volume) {
  const std::string name = snapshot_daemon_name(volume.name);
  const std::optional<std::uint16_t> port = services.portmap.port_of(name);
  Json node = self_heal_node(services, volume);
  node.update({{"kind", "snapd"},
               {"online", port.has_value()},
               {"port", port.value_or(0)},
               {"pid", services.portmap.pid_of(name)}});
  return node;
}

bool is_daemon(const std::string& process) {
  static constexpr std::string_view daemons[] = {"nfs", "shd", "quotad", "snapd", "bitd", "scrub"};
  return std::ranges::find(daemons, process) != std::end(daemons);
}

// A brick that does not reply is shown as offline.
void add_answer(Json& node, const Result<Json>& answer) {
  if (!answer) {
    node["online"] = false;
    node["port"] = 0;
    node["rdma_port"] = 0;
    node["pid"] = -1;
    return;
  }
  node.update(*answer);
}

Json daemon_node(Services& services, const Volume& volume, const std::string& what) {
  Json node = self_heal_node(services, volume);
  if (is_asked_of_bricks(what) && node["online"])
    add_answer(node, services.self_heal.ask(volume.name, msg::brick_status, {{"what", what}}));
  return node;
}

Outcome<Json> nodes_of(Services& services, const Volume& volume, const Query& query) {
  Json nodes = Json::array();
  if (query.what == "tasks") return nodes;
  if (is_daemon(query.process)) {
    TRY_VOID(check_daemon(volume, query.process));
    if (query.process == "shd") nodes.push_back(daemon_node(services, volume, query.what));
    if (query.process == "snapd") nodes.push_back(snapshot_daemon_node(services, volume));
    if (query.what.empty()) add_bitrot_nodes(services, volume, query.process, nodes);
    return nodes;
  }
  if (!query.process.empty() && find_brick(volume, query.process) == nullptr)
    return refuse(fmt::format("No brick {} in volume {}", query.process, volume.name));
  const std::vector<Brick> bricks = services.bricks.local_bricks(volume, query.process);
  std::vector<Result<Json>> answers;
  if (is_asked_of_bricks(query.what))
    answers = services.bricks.ask(volume, bricks, msg::brick_status, {{"what", query.what}});
  for (std::size_t i = 0; i < bricks.size(); ++i) {
    Json node = brick_node(services, volume, bricks[i]);
    if (query.what == "detail") node["detail"] = detail_json(bricks[i]);
    if (!answers.empty()) add_answer(node, answers[i]);
    nodes.push_back(std::move(node));
  }
  if (query.what.empty() && query.process.empty() && is_enabled(volume, "features.uss"))
    nodes.push_back(snapshot_daemon_node(services, volume));
  const bool heals = is_self_heal_enabled(volume) && !services.bricks.local_bricks(volume).empty();
  if (query.what.empty() && query.process.empty() && heals)
    nodes.push_back(self_heal_node(services, volume));
  if (query.what.empty() && query.process.empty()) add_bitrot_nodes(services, volume, "", nodes);
  return nodes;
}

Json tasks_of(Services& services, const Volume& volume) {
  services.rebalances.refresh(volume.name);
  const std::optional<RebalanceTask> task = services.rebalances.find(volume.name);
  if (!task) return Json::array();
  const bool is_removal = task->op == RebalanceOp::remove_brick;
  return Json::array({{{"type", is_removal ? "Remove brick" : "Rebalance"},
                       {"id", task->id.text()},
                       {"status", task->shown_status()},
                       {"status_str", task->shown_text()},
                       {"bricks", task->bricks}}});
}

Outcome<Json> status_of(Services& services, const Volume& volume, const Query& query) {
  Json nodes = Json::array();
  if (volume.status == VolumeStatus::started) {
    TRY(nodes, nodes_of(services, volume, query));
    count_clients(nodes);
  }
  return Json{{"name", volume.name},
              {"started", volume.status == VolumeStatus::started},
              {"nodes", std::move(nodes)},
              {"tasks", tasks_of(services, volume)}};
}

Outcome<Json> volume_status(Services& services, const Fields& fields) {
  Query query;
  TRY(query.volume, fields.text("volname"));
  TRY(query.process, fields.text("process"));
  TRY(query.what, fields.text("what"));
  std::vector<Volume> volumes;
  for (const auto& [name, record] : services.cluster.state().volumes)
    if (query.volume.empty() || name == query.volume) volumes.push_back(record.volume);
  if (!query.volume.empty()) {
    if (volumes.empty()) return refuse(fmt::format("Volume {} does not exist", query.volume));
    if (volumes.front().status != VolumeStatus::started)
      return refuse(fmt::format("Volume {} is not started", query.volume));
  }
  Json statuses = Json::array();
  for (const Volume& volume : volumes) {
    TRY(Json one, status_of(services, volume, query));
    statuses.push_back(std::move(one));
  }
  return Json{{"volumes", std::move(statuses)}};
}

}  // namespace

std::span<const Operation> volume_status_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::volume_status, volume_status, Access::inspect, true},
  };
  return operations;
}

}  // namespace ashlar::glusterd
