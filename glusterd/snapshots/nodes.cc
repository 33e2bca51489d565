// Sends and serves the requests of the operation snapshot-node. A reply is an object with one
// member for each of the node's bricks, by "HOST:/path" of the origin.
#include "glusterd/snapshots/nodes.h"

#include <fmt/format.h>

#include <algorithm>

#include "glusterd/state/json_text.h"
#include "glusterd/store/file_ops.h"
#include "protocol/snapshot.h"

namespace ashlar::glusterd {
namespace {

using Json = nlohmann::json;

Gfid id_in(const Json& args, const std::string& key) {
  return Gfid::parse(text_in(args, key)).value_or(Gfid::null());
}

}  // namespace

// --- Sending -------------------------------------------------------------------------------------

std::vector<Outcome<Json>> SnapshotNodes::ask_all(const Volume& volume, const Json& args) {
  std::vector<Gfid> nodes;
  for (const Brick& brick : volume.bricks)
    if (std::ranges::find(nodes, brick.node) == nodes.end()) nodes.push_back(brick.node);
  const auto replies = parallel(nodes, [&](const Gfid& id) -> Outcome<Json> {
    if (id == cluster_.state().node) return serve(args);
    const std::optional<Pool::Node> node = pool_.find(id);
    if (!node || !node->is_connected) {
      const Brick& brick = *std::ranges::find(volume.bricks, id, &Brick::node);
      return refuse(fmt::format("Host {} not connected", brick.host),
                    cli_protocol::op_errno::node_down);
    }
    const Result<cli_protocol::Reply> reply =
        pool_.ask(*node, {.op = std::string(pool_op::run_local),
                          .args = {{"op", cli_protocol::op::snapshot_node}, {"args", args}},
                          .command = ""});
    if (!reply) return refuse(describe(reply.error()), cli_protocol::op_errno::node_down);
    if (reply->op_ret != 0) return refuse(reply->op_errstr, reply->op_errno);
    return reply->data;
  });
  std::vector<Outcome<Json>> by_brick;
  for (const Brick& brick : volume.bricks) {
    const Outcome<Json>& reply =
        replies[static_cast<std::size_t>(std::ranges::find(nodes, brick.node) - nodes.begin())];
    by_brick.push_back(reply ? Outcome<Json>(object_in(*reply, brick_name(brick))) : reply);
  }
  return by_brick;
}

Outcome<Void> SnapshotNodes::check_ready(const Snapshot& capture) {
  const Json args = {
      {"action", "check"}, {"volume", capture.origin.name}, {"clone_of", capture.clone_of}};
  for (const Outcome<Json>& reply : ask_all(capture.origin, args)) TRY_VOID(reply);
  return Void{};
}

Outcome<std::vector<Json>> SnapshotNodes::send(const Snapshot& capture, const char* request) {
  const std::vector<Outcome<Json>> replies =
      ask_all(capture.origin, {{"action", "send"}, {"id", capture.id}, {"request", request}});
  std::vector<Json> answers;
  for (std::size_t i = 0; i < replies.size(); ++i) {
    TRY(Json answer, replies[i]);
    const std::string brick = brick_name(capture.origin.bricks[i]);
    if (text_in(answer, "state").empty())
      return refuse(fmt::format("brick {} runs a release without snapshots; restart it", brick),
                    cli_protocol::op_errno::not_supported);
    if (text_in(answer, "state") == capture::states::failed)
      return refuse(fmt::format("brick {} failed: {}", brick, text_in(answer, "error")));
    answers.push_back(std::move(answer));
  }
  return answers;
}

std::vector<SnapshotBrickStatus> SnapshotNodes::status(const Snapshot& snapshot) {
  std::vector<SnapshotBrickStatus> all;
  for (const Outcome<Json>& reply :
       ask_all(snapshot.origin, {{"action", "status"}, {"id", snapshot.id}})) {
    SnapshotBrickStatus& one = all.emplace_back();
    if (!reply) one.failure = reply.error().text;
    if (!reply || reply->empty()) continue;
    one = {.is_reachable = true,
           .exists = flag_in(*reply, "exists"),
           .is_healing = flag_in(*reply, "is_healing"),
           .pid = reply->contains("pid") ? static_cast<pid_t>(number_in(*reply, "pid")) : -1,
           .failure = text_in(*reply, "failure")};
  }
  return all;
}

// --- Serving -------------------------------------------------------------------------------------

Outcome<Json> SnapshotNodes::serve(const Json& args) {
  const std::string action = text_in(args, "action");
  if (action == "check") return serve_check(args);
  if (action == "send") return serve_send(id_in(args, "id"), text_in(args, "request"));
  if (action == "status") return serve_status(id_in(args, "id"));
  return refuse(fmt::format("\"{}\" is not a snapshot request of this release", action));
}

Outcome<Json> SnapshotNodes::serve_check(const Json& args) {
  const std::string name = text_in(args, "volume");
  const Snapshot* source = cluster_.state().snapshot_catalog.find(id_in(args, "clone_of"));
  TRY(const VolumeRecord* record, cluster_.state().get(name));
  for (const Brick& brick : bricks_.local_bricks(source ? source->origin : record->volume)) {
    if (source ? processes_.status(*source, brick).process != nullptr
               : bricks_.is_online(name, brick))
      continue;
    return refuse(
        fmt::format("brick {} is not running; see 'gluster {} status {}'", brick_name(brick),
                    source ? "snapshot" : "volume", source ? source->name : name),
        cli_protocol::op_errno::brick_down);
  }
  if (source != nullptr) return Json::object();
  rebalances_.refresh(name);
  if (!rebalances_.is_running(name)) return Json::object();
  return refuse(fmt::format("rebalance process is running for the volume {}", name),
                cli_protocol::op_errno::rebalance_running);
}

Outcome<Json> SnapshotNodes::serve_send(const Gfid& id, const std::string& request) {
  // The record may reach this node after the first request. Without a record nothing is created,
  // because nothing would remove it.
  const Nanos deadline = lane_.now() + std::chrono::seconds(10);
  while (request == capture::requests::prepare && !cluster_.state().snapshot_catalog.find(id) &&
         lane_.now() < deadline)
    if (this_fiber::sleep_for(std::chrono::milliseconds(5)) == Wake::canceled) break;
  const Snapshot* found = cluster_.state().snapshot_catalog.find(id);
  if (found == nullptr || found->phase != SnapshotPhase::capturing)
    return refuse("the snapshot was deleted in the meantime");
  const Snapshot capture = *found;
  const std::vector<Brick> bricks = bricks_.local_bricks(capture.origin);
  const auto answers =
      parallel(bricks, [&](const Brick& brick) { return send_local(capture, brick, request); });
  Json reply = Json::object();
  for (std::size_t i = 0; i < bricks.size(); ++i) {
    if (!answers[i])
      return refuse(
          fmt::format("brick {} failed: {}", brick_name(bricks[i]), describe(answers[i].error())),
          cli_protocol::op_errno::brick_down);
    reply[brick_name(bricks[i])] = *answers[i];
  }
  return reply;
}

Result<Json> SnapshotNodes::send_local(const Snapshot& capture, const Brick& brick,
                                       const std::string& request) {
  const Json question = {{"action", capture::action},
                         {"request", request},
                         {"directory", snapshot_directory(capture, brick)},
                         {"volume_id", capture.is_clone() ? capture.id : capture.origin.id},
                         {"is_redundant", capture.origin.type != VolumeType::distribute}};
  if (!capture.is_clone())
    return bricks_.ask(capture.origin, {brick}, msg::brick_operation, question).front();
  const Snapshot* source = cluster_.state().snapshot_catalog.find(capture.clone_of);
  const auto process = source == nullptr ? nullptr : processes_.status(*source, brick).process;
  if (process != nullptr) return process->ask(msg::brick_operation, question);
  return fail(Errno::notconn, "glusterd", "the snapshot's brick is not running");
}

Json SnapshotNodes::serve_status(const Gfid& id) {
  Json reply = Json::object();
  const Snapshot* found = cluster_.state().snapshot_catalog.find(id);
  if (found == nullptr) return reply;
  const Snapshot snapshot = *found;
  for (const Brick& brick : bricks_.local_bricks(snapshot.origin)) {
    const SnapshotProcesses::Status status = processes_.status(snapshot, brick);
    Json one = {{"is_healing", status.is_healing}, {"failure", status.failure}};
    offload([&] {
      one["exists"] = is_directory(snapshot_directory(snapshot, brick));
      if (const auto pid = status.process ? status.process->find_pid() : std::nullopt)
        one["pid"] = *pid;
    });
    reply[brick_name(brick)] = std::move(one);
  }
  return reply;
}

}  // namespace ashlar::glusterd
