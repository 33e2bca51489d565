// Sends and serves the requests of the operation snapshot-node. A reply is an object with one
// member for each of the node's bricks, by "HOST:/path" of the origin.
#include "glusterd/snapshots/nodes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "glusterd/heal/giving_up.h"
#include "glusterd/recycle/recycle.h"
#include "glusterd/services/brick_directory.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/snapshot_bricks.h"
#include "glusterd/store/file_ops.h"
#include "protocol/snapshot.h"
#include "volfiles/graph_builder.h"
#include "volfiles/option_value.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

/// The essential xattrs of the brick whose names depend on the volume.
std::string volume_xattr_names(const Volume& volume, const Brick& brick) {
  std::vector<std::string> names;
  if (geometry_of(volume, brick).type == VolumeType::replicate)
    for (const Brick& replica : set_containing(volume, brick))
      names.push_back("trusted.afr." + leaf_name(volume, replica));
  // A file keeps the name that its stripe had when the file was created.
  const std::size_t stripes = volume.stripe > 1 ? brick_groups(volume).size() : 0;
  for (std::size_t i = 0; i < stripes; ++i)
    for (const char* field : {"size", "count", "index", "coalesce"})
      names.push_back(
          fmt::format("trusted.{}-stripe-{}.stripe-{}", volume.subvolume_prefix(), i, field));
  return fmt::format("{}", fmt::join(names, " "));
}

Gfid id_in(const Json& args, const std::string& key) {
  return Gfid::parse(text_in(args, key)).value_or(Gfid::null());
}

}  // namespace

// --- Sending -------------------------------------------------------------------------------------

std::vector<Outcome<Json>> SnapshotNodes::ask_all(const std::vector<Brick>& bricks,
                                                  const Json& args) {
  std::vector<Gfid> nodes;
  for (const Brick& brick : bricks)
    if (std::ranges::find(nodes, brick.node) == nodes.end()) nodes.push_back(brick.node);
  const auto replies = parallel(nodes, [&](const Gfid& id) -> Outcome<Json> {
    if (id == cluster_.state().node) return serve(args);
    const std::optional<Pool::Node> node = pool_.find(id);
    if (!node || !node->is_connected) {
      const Brick& brick = *std::ranges::find(bricks, id, &Brick::node);
      return refuse(fmt::format("Host {} not connected", brick.host),
                    cli_protocol::op_errno::node_down);
    }
    const auto request = local_request(cli_protocol::op::snapshot_node, args);
    const Result<cli_protocol::Reply> reply = pool_.ask(*node, request);
    if (!reply) return refuse(describe(reply.error()), cli_protocol::op_errno::node_down);
    if (reply->op_ret != 0) return refuse(reply->op_errstr, reply->op_errno);
    return reply->data;
  });
  std::vector<Outcome<Json>> by_brick;
  for (const Brick& brick : bricks) {
    const Outcome<Json>& reply =
        replies[static_cast<std::size_t>(std::ranges::find(nodes, brick.node) - nodes.begin())];
    by_brick.push_back(reply ? Outcome<Json>(object_in(*reply, brick_name(brick))) : reply);
  }
  return by_brick;
}

Outcome<std::set<std::string>> SnapshotNodes::check_ready(const Snapshot& capture) {
  const bool may_lack_bricks = !capture.is_clone();
  const std::vector<Brick>& bricks = capture.origin.bricks;
  const std::vector<Outcome<Json>> replies =
      ask_all(bricks, {{"action", "check"},
                       {"volume", capture.origin.name},
                       {"clone_of", capture.clone_of},
                       {"lists_down_bricks", may_lack_bricks}});
  std::set<std::string> down;
  for (std::size_t i = 0; i < bricks.size(); ++i) {
    const Outcome<Json>& reply = replies[i];
    if (!reply && (!may_lack_bricks || reply.error().op_errno != cli_protocol::op_errno::node_down))
      return std::unexpected(reply.error());
    if (!reply || flag_in(*reply, "is_down")) down.insert(brick_name(bricks[i]));
  }
  const Brick* needed = indispensable_brick(
      capture.origin, [&](const Brick& brick) { return !down.contains(brick_name(brick)); });
  // BeginSnapshot refuses a stopped brick. A node that is down has a message of its own.
  if (needed != nullptr) TRY_VOID(replies[static_cast<std::size_t>(needed - bricks.data())]);
  return down;
}

Outcome<Void> SnapshotNodes::check_complete(const Snapshot& capture) {
  if (capture.missing_bricks.empty()) return Void{};
  const auto is_missing = [&](const Brick& brick) { return !has_captured(capture, brick); };
  const Outcome<LossWarning> checked =
      check_may_give_up(bricks_, capture.origin, is_missing, Occasion::capture);
  if (checked) return Void{};
  return refuse(fmt::format("the snapshot cannot do without {}, because {}",
                            fmt::join(capture.missing_bricks, ", "), checked.error().text),
                cli_protocol::op_errno::brick_down);
}

Outcome<std::vector<Json>> SnapshotNodes::send(const Snapshot& capture, const char* request,
                                               const std::map<std::string, std::string>& changes) {
  const std::vector<Brick> bricks = capturing_bricks(capture);
  const std::vector<Outcome<Json>> replies = ask_all(
      bricks, {{"action", "send"}, {"id", capture.id}, {"request", request}, {"changes", changes}});
  std::vector<Json> answers;
  for (std::size_t i = 0; i < replies.size(); ++i) {
    TRY(Json answer, replies[i]);
    const std::string brick = brick_name(bricks[i]);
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
       ask_all(snapshot.origin.bricks, {{"action", "status"}, {"id", snapshot.id}})) {
    SnapshotBrickStatus& one = all.emplace_back();
    if (!reply) one.failure = reply.error().text;
    if (!reply || reply->empty()) continue;
    one = {.is_reachable = true,
           .exists = flag_in(*reply, "exists"),
           .is_disk_lost = flag_in(*reply, "is_disk_lost"),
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
  if (action == "send") return serve_send(args);
  if (action == "status") return serve_status(id_in(args, "id"));
  return refuse(fmt::format("\"{}\" is not a snapshot request of this release", action));
}

Outcome<Json> SnapshotNodes::serve_check(const Json& args) {
  const std::string name = text_in(args, "volume");
  const Snapshot* source = cluster_.state().snapshot_catalog.find(id_in(args, "clone_of"));
  TRY(const VolumeRecord* record, cluster_.state().get(name));
  Json reply = Json::object();
  for (const Brick& brick : bricks_.local_bricks(source ? source->origin : record->volume)) {
    if (source ? processes_.status(*source, brick).process != nullptr
               : bricks_.is_online(name, brick))
      continue;
    reply[brick_name(brick)] = {{"is_down", true}};
    if (flag_in(args, "lists_down_bricks")) continue;
    return refuse(
        fmt::format("brick {} is not running; see 'gluster {} status {}'", brick_name(brick),
                    source ? "snapshot" : "volume", source ? source->name : name),
        cli_protocol::op_errno::brick_down);
  }
  if (source != nullptr) return reply;
  rebalances_.refresh(name);
  if (!rebalances_.is_running(name)) return reply;
  return refuse(fmt::format("rebalance process is running for the volume {}", name),
                cli_protocol::op_errno::rebalance_running);
}

// The record may reach this node after the first request. Without a record nothing is created,
// because nothing would remove it.
Outcome<Snapshot> SnapshotNodes::find_capture(const Gfid& id, bool may_lag) {
  const Nanos deadline = lane_.now() + std::chrono::seconds(10);
  while (may_lag && !cluster_.state().snapshot_catalog.find(id) && lane_.now() < deadline)
    if (this_fiber::sleep_for(std::chrono::milliseconds(5)) == Wake::canceled) break;
  const Snapshot* found = cluster_.state().snapshot_catalog.find(id);
  if (found == nullptr || found->phase != SnapshotPhase::capturing)
    return refuse("the snapshot was deleted in the meantime");
  return *found;
}

Outcome<Json> SnapshotNodes::serve_send(const Json& args) {
  const std::string request = text_in(args, "request");
  const Json changes = object_in(args, "changes");
  TRY(const Snapshot capture,
      find_capture(id_in(args, "id"), request == capture::requests::prepare));
  // This pauses a class run, which goes on when the capture has ended.
  if (request == capture::requests::prepare) rebalances_.class_runs.refresh(capture.origin.name);
  std::vector<Brick> bricks = capturing_bricks(capture);
  std::erase_if(bricks, [&](const Brick& brick) { return !bricks_.is_local(brick); });
  const auto answers = parallel(bricks, [&](const Brick& brick) {
    return send_local(capture, brick, request, text_in(changes, brick_name(brick)));
  });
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
                                       const std::string& request, const std::string& changes) {
  Json question = {{"action", capture::action},
                   {"changes", changes},
                   {"request", request},
                   {"directory", snapshot_directory(capture, brick)},
                   {"volume_id", capture.is_clone() ? capture.id : capture.origin.id},
                   {"is_redundant", geometry_of(capture.origin, brick).is_redundant()}};
  if (request == capture::requests::prepare) {
    question["keep_free"] = fmt::format("{}", percent_to_keep_free(brick));
    question["volume_xattrs"] = volume_xattr_names(capture.origin, brick);
  }
  if (!capture.is_clone())
    return bricks_.ask(capture.origin, {brick}, msg::brick_operation, question).front();
  const Snapshot* source = cluster_.state().snapshot_catalog.find(capture.clone_of);
  const auto process = source == nullptr ? nullptr : processes_.status(*source, brick).process;
  if (process != nullptr) return process->ask(msg::brick_operation, question);
  return fail(Errno::notconn, "glusterd", "the snapshot's brick is not running");
}

double SnapshotNodes::percent_to_keep_free(const Brick& brick) const {
  std::vector<std::pair<Volume, Brick>> neighbors;
  for (const auto& [name, record] : cluster_.state().volumes)
    for (const Brick& other : bricks_.local_bricks(record.volume))
      if (other.path == brick.path || (brick.fsid != 0 && other.fsid == brick.fsid))
        neighbors.emplace_back(record.volume, other);
  double percent = 0;
  for (const auto& [volume, other] : neighbors)
    if (uses_recycle_bin(volume, other))
      percent = std::max(
          percent, parse_percent(effective_value(volume, "features.recycle-min-free")).value_or(0));
  return percent;
}

Json SnapshotNodes::serve_status(const Gfid& id) {
  Json reply = Json::object();
  const Snapshot* found = cluster_.state().snapshot_catalog.find(id);
  if (found == nullptr) return reply;
  const Snapshot snapshot = *found;
  for (const Brick& brick : bricks_.local_bricks(snapshot.origin)) {
    const SnapshotProcesses::Status status = processes_.status(snapshot, brick);
    Json one = {{"is_healing", status.is_healing}, {"failure", status.restarts.failure}};
    if (!has_captured(snapshot, brick)) one["failure"] = "it was down when the snapshot was taken";
    offload([&] {
      one["exists"] = is_directory(snapshot_directory(snapshot, brick));
      one["is_disk_lost"] = !has_volume_id(brick.path);
      if (const auto pid = status.process ? status.process->find_pid() : std::nullopt)
        one["pid"] = *pid;
    });
    reply[brick_name(brick)] = std::move(one);
  }
  return reply;
}

}  // namespace ashlar::glusterd
