// Forwards CLI operations to other nodes and merges per-node replies.
#include "glusterd/commands/forwarding.h"

#include <fmt/format.h>

#include <algorithm>

#include "glusterd/commands/client_kinds.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/pool_version.h"

namespace ashlar::glusterd {
namespace {

namespace op = cli_protocol::op;
using cli_protocol::Reply;
using cli_protocol::Request;

// Just below the CLI's longest timeout, which is that of heal commands.
constexpr Nanos long_wait = std::chrono::seconds(595);

const Volume* volume_of(const Services& services, const Request& request) {
  const auto name = request.args.find("volname");
  if (name == request.args.end() || !name->is_string()) return nullptr;
  const VolumeRecord* record = services.cluster.state().find(name->get<std::string>());
  return record == nullptr ? nullptr : &record->volume;
}

bool is_heal_launch(const Request& request) {
  if (request.op != op::volume_heal) return false;
  const Json words = list_in(request.args, "words");
  return words.empty() || words.front() == "full";
}

bool asks_for_crawls(const Request& request) {
  const std::vector<Json> words = list_in(request.args, "words");
  return request.op == op::volume_heal && words.size() == 1 && words.front() == "statistics";
}

// Rebalance, remove-brick and class commands must run on the rebalance coordinator. Operations that
// end a rebalance or conflict with one prefer the coordinator, but run locally if it is down.
bool needs_rebalance_coordinator(const Request& request) {
  return request.op == op::volume_rebalance || request.op == op::volume_remove_brick ||
         request.op == op::volume_class || request.op == op::volume_class_status;
}

bool prefers_rebalance_coordinator(const Request& request) {
  return request.op == op::volume_stop || request.op == op::volume_delete ||
         request.op == op::volume_add_brick || request.op == op::volume_add_class_bricks;
}

Reply run_on(Services& services, const Pool::Node& node, const Request& request) {
  const Request wrapped{
      .op = std::string(pool_op::run),
      .args = {{"op", request.op}, {"args", request.args}, {"command", request.command}},
      .command = ""};
  const Result<Reply> reply = services.pool.instruct(node, wrapped, long_wait);
  if (reply) return *reply;
  return error_reply(
      {.text = fmt::format("Host {} not connected ({})", node.name(), describe(reply.error())),
       .op_errno = cli_protocol::op_errno::node_down});
}

// --- What volume status shows --------------------------------------------------------------------

/// Sorts the rows: bricks in volume order, then daemons, with this node's daemons first.
void sort_nodes(const Volume& volume, Json& nodes) {
  const auto place = [&](const Json& node) {
    if (text_in(node, "kind") != "brick") return volume.bricks.size();
    const std::string name = text_in(node, "hostname") + ":" + text_in(node, "path");
    const auto found = std::ranges::find(volume.bricks, name, brick_name);
    return static_cast<std::size_t>(found - volume.bricks.begin());
  };
  std::vector<Json> sorted = nodes.get<std::vector<Json>>();
  std::ranges::stable_sort(sorted, {}, place);
  nodes = std::move(sorted);
}

void add_status(const Services& services, const Pool::Node& from, const Json& theirs, Json& ours) {
  for (Json& volume : ours["volumes"]) {
    for (const Json& other : list_in(theirs, "volumes")) {
      if (text_in(other, "name") != text_in(volume, "name")) continue;
      for (Json node : list_in(other, "nodes")) {
        if (text_in(node, "hostname") == "localhost") node["hostname"] = from.name();
        volume["nodes"].push_back(std::move(node));
      }
      for (const Json& task : list_in(other, "tasks")) volume["tasks"].push_back(task);
    }
    const VolumeRecord* record = services.cluster.state().find(text_in(volume, "name"));
    if (record != nullptr) sort_nodes(record->volume, volume["nodes"]);
    count_clients(volume["nodes"]);
  }
}

/// Each self-heal daemon reports only the crawls of the bricks on its own node.
void add_crawls(const Json& theirs, Json& ours) {
  const std::vector<Json> bricks = list_in(theirs, "bricks");
  for (std::size_t i = 0; i < std::min(bricks.size(), ours["bricks"].size()); ++i)
    for (const Json& crawl : list_in(bricks[i], "crawls"))
      ours["bricks"][i]["crawls"].push_back(crawl);
}

/// Adds an "offline" row for each brick whose node did not reply.
void add_absent(const Services& services, const Request& request, Json& ours) {
  const std::string what = text_in(request.args, "what"),
                    process = text_in(request.args, "process");
  if (what == "tasks") return;
  for (Json& volume : ours["volumes"]) {
    const VolumeRecord* record = services.cluster.state().find(text_in(volume, "name"));
    if (record == nullptr || !flag_in(volume, "started")) continue;
    for (const Brick& brick : record->volume.bricks) {
      const auto is_it = [&](const Json& node) {
        return text_in(node, "kind") == "brick" && text_in(node, "hostname") == brick.host &&
               text_in(node, "path") == brick.path;
      };
      const bool is_asked = process.empty() || process == brick_name(brick);
      if (!is_asked || std::ranges::any_of(volume["nodes"], is_it)) continue;
      volume["nodes"].push_back({{"kind", "brick"},
                                 {"hostname", brick.host},
                                 {"path", brick.path},
                                 {"peerid", brick.node.text()},
                                 {"online", false},
                                 {"port", 0},
                                 {"rdma_port", 0},
                                 {"pid", -1}});
    }
    sort_nodes(record->volume, volume["nodes"]);
  }
}

}  // namespace

std::optional<Reply> forward(Services& services, const Request& request) {
  const std::vector<Pool::Node> others = services.pool.others();
  const Volume* volume = others.empty() ? nullptr : volume_of(services, request);
  if (volume == nullptr || volume->bricks.empty()) return std::nullopt;
  // These commands read a list and write it back, so they must run one at a time in the pool.
  if ((request.op == op::volume_allow || request.op == op::volume_disallow) &&
      pool_version(services.cluster.state()) == pool_version_max)
    if (const std::optional<Pool::Node> leader = services.pool.find(services.pool.leader()))
      return run_on(services, *leader, request);
  const bool is_heal = request.op == op::volume_heal || request.op == op::volume_heal_info;
  if (!is_heal && !needs_rebalance_coordinator(request) && !prefers_rebalance_coordinator(request))
    return std::nullopt;
  if (is_heal && !services.bricks.local_bricks(*volume).empty()) return std::nullopt;
  for (const Brick& brick : volume->bricks) {
    if (services.bricks.is_local(brick)) return std::nullopt;
    const std::optional<Pool::Node> node = services.pool.find(brick.node);
    if (node && node->is_connected) return run_on(services, *node, request);
    if (needs_rebalance_coordinator(request)) {
      return error_reply({.text = fmt::format("Host {} not connected", brick.host),
                          .op_errno = cli_protocol::op_errno::node_down});
    }
    if (!is_heal) return std::nullopt;
  }
  return std::nullopt;
}

void name_rebalancing_nodes(const Services& services, const Request& request, Reply& reply) {
  if (!needs_rebalance_coordinator(request) || !reply.data.contains("nodes")) return;
  const std::string self = services.cluster.state().node.text();
  std::vector<Json> nodes = list_in(reply.data, "nodes");
  std::erase_if(nodes, [](const Json& node) { return !node.is_object(); });
  for (Json& node : nodes) {
    const std::string id = text_in(node, "id");
    const auto other = services.pool.find(Gfid::parse(id).value_or(Gfid::null()));
    node["name"] = id == self ? "localhost" : other ? other->name() : id;
  }
  std::ranges::stable_partition(nodes,
                                [&](const Json& node) { return text_in(node, "id") != self; });
  reply.data["nodes"] = std::move(nodes);
}

void aggregate_peer_replies(Services& services, const Request& request, Reply& reply) {
  const bool is_status = request.op == op::volume_status;
  const bool is_about_crawls = asks_for_crawls(request);
  const bool is_for_healers = is_about_crawls || is_heal_launch(request);
  // The client may have its volfile from any node.
  const bool dumps_client =
      request.op == op::volume_statedump && text_in(request.args, "target") == "client";
  if (!is_status && !is_for_healers && !dumps_client && request.op != op::volume_log_rotate) return;
  // A node without bricks of the volume has no daemon for it.
  const Volume* volume = is_for_healers ? volume_of(services, request) : nullptr;
  const auto has_part = [volume](const Pool::Node& node) {
    return volume == nullptr || std::ranges::any_of(volume->bricks, [&](const Brick& brick) {
             return brick.node == node.contact.uuid;
           });
  };
  std::vector<Pool::Node> nodes;
  for (const Pool::Node& node : services.pool.others())
    if (node.is_connected && has_part(node)) nodes.push_back(node);
  const auto wrapped = local_request(request.op, request.args);
  const auto answers =
      parallel(nodes, [&](const Pool::Node& node) { return services.pool.ask(node, wrapped); });
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (!answers[i]) continue;  // the peer disconnected meanwhile
    if (is_status && answers[i]->op_ret == 0)
      add_status(services, nodes[i], answers[i]->data, reply.data);
    if (is_about_crawls && answers[i]->op_ret == 0) add_crawls(answers[i]->data, reply.data);
    if (is_status || answers[i]->op_ret == 0) continue;
    reply = error_reply(
        {.text = fmt::format("Commit failed on {}. {}", nodes[i].name(), answers[i]->op_errstr)});
  }
  if (is_status && !services.pool.others().empty()) add_absent(services, request, reply.data);
}

}  // namespace ashlar::glusterd
