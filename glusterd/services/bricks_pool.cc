// The parts of Bricks that only a pool needs: sending remote brick operations, and following
// committed changes.
#include <fmt/format.h>

#include <algorithm>

#include "glusterd/services/bricks.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/state_text.h"
#include "protocol/json/bytes.h"

namespace ashlar::glusterd {
namespace {

using Json = nlohmann::json;

/// Whether the action only passes a question to a running brick or reads its state. Its receiver
/// needs nothing but the names of the volume and the brick.
bool is_question(std::string_view action) {
  return action == brick_action::ask || action == brick_action::is_online ||
         action == brick_action::read_copy;
}

/// The part of encode() that identifies the brick. A reader uses defaults for the other fields.
std::string encode_name(const Brick& brick) {
  return json_bytes::encode(
      {{"host", brick.host}, {"path", brick.path}, {"node", brick.node.text()}});
}

}  // namespace

std::vector<Brick> Bricks::reachable_bricks(const Volume& volume, std::string_view name) const {
  const std::vector<Gfid> nodes = pool_.reachable();
  std::vector<Brick> bricks;
  for (const Brick& brick : volume.bricks) {
    const bool is_reachable =
        is_local(brick) || std::ranges::find(nodes, brick.node) != nodes.end();
    if (is_reachable && (name.empty() || brick_name(brick) == name)) bricks.push_back(brick);
  }
  return bricks;
}

Outcome<std::vector<Json>> Bricks::run_on_peers(const char* action, const Volume& volume,
                                                const std::vector<Brick>& bricks,
                                                const Json& more) {
  const bool asks = is_question(action);
  const std::string volume_text =
      asks ? json_bytes::encode({{"name", volume.name}}) : encode(volume);
  std::vector<std::pair<Pool::Node, Json>> remote_ops;
  for (const Pool::Node& node : pool_.others()) {
    Json texts = Json::array();
    for (const Brick& brick : bricks)
      if (brick.node == node.contact.uuid)
        texts.push_back(asks ? encode_name(brick) : encode(brick));
    if (texts.empty() || !node.is_connected) continue;
    Json args = {{"action", action}, {"volume", volume_text}, {"bricks", std::move(texts)}};
    if (more.is_object()) args.update(more);
    remote_ops.emplace_back(node, std::move(args));
  }
  const auto answers = parallel(remote_ops, [&](const auto& remote_op) {
    const cli_protocol::Request request{
        .op = std::string(pool_op::bricks), .args = remote_op.second, .command = ""};
    return asks ? pool_.ask(remote_op.first, request) : pool_.instruct(remote_op.first, request);
  });
  std::vector<Json> data;
  for (std::size_t i = 0; i < answers.size(); ++i) {
    const std::string name = remote_ops[i].first.name();
    if (!answers[i]) {
      return refuse(fmt::format("Commit failed on {}. {}", name, answers[i].error().detail),
                    cli_protocol::op_errno::node_down);
    }
    if (answers[i]->op_ret != 0) {
      const std::string_view what = action;
      const bool is_check = what == brick_action::check || what == brick_action::claim;
      return refuse(fmt::format("{} failed on {}. {}", is_check ? "Staging" : "Commit", name,
                                answers[i]->op_errstr),
                    answers[i]->op_errno);
    }
    data.push_back(answers[i]->data);
  }
  return data;
}

/// `path` is a brick of this node, or a directory that no volume uses.
Json Bricks::read_local_copy(const std::string& path, const Json& args) {
  for (const auto& [name, record] : cluster_.state().volumes)
    for (const Brick& brick : record.volume.bricks) {
      if (!is_local(brick) || brick.path != path) continue;
      const bool is_down = !is_online(name, brick);
      if (is_down || text_in(args, "question") != copy_question::checkpoint)
        return copy_reader_.read(path, args, is_down);
      // Only the brick's own descriptor gets an error that another program's sync has seen.
      const Result<Json> synced =
          ask_one(Volume{.name = name}, brick, msg::brick_operation, {{"action", "checkpoint"}});
      if (!synced) log_.warning("{} has made no checkpoint: {}", path, describe(synced.error()));
      Json answer = answer_with(CopyState::present);
      answer["is_unsynced"] = !synced && synced.error() != Errno::opnotsupp;
      return answer;
    }
  return copy_reader_.read(path, args, false);
}

Json Bricks::read_copy(const Brick& brick, const Json& args) {
  if (is_local(brick)) return read_local_copy(brick.path, args);
  const auto answers = run_on_peers(brick_action::read_copy, Volume{}, {brick}, {{"read", args}});
  if (!answers)
    log_.warning("cannot read the heal state of {}: {}", brick_name(brick), answers.error().text);
  return answers && !answers->empty() ? answers->front() : answer_with(CopyState::unreachable);
}

void Bricks::close() {
  ProcessSupervisor::close();
  exits_.close();
  copy_reader_.close();
}

void Bricks::follow(const std::vector<std::string>& volumes) {
  for (const std::string& name : volumes) follow_one(name);
}

void Bricks::follow_one(const std::string& name) {
  const VolumeRecord* record = cluster_.state().find(name);
  const Volume volume = record == nullptr ? Volume{.name = name} : record->volume;
  const bool is_started = record != nullptr && volume.status == VolumeStatus::started;
  std::vector<Brick> unwanted, missing;
  const std::string prefix = name + " ";
  for (const auto& [key, entry] : entries_) {
    if (!key.starts_with(prefix)) continue;
    const std::string brick = key.substr(prefix.size());
    if (is_started && find_brick(volume, brick) != nullptr) continue;
    const std::size_t colon = brick.rfind(":/");
    unwanted.push_back({.host = brick.substr(0, colon),
                        .path = brick.substr(colon + 1),
                        .node = cluster_.state().node});
  }
  if (!unwanted.empty()) {
    stop_unwanted(volume, std::move(unwanted));
    return follow_one(name);  // the volume may have been started meanwhile
  }
  if (!is_started) {
    std::erase_if(held_, [&](const std::string& key) { return key.starts_with(prefix); });
    return;
  }
  for (const Brick& brick : local_bricks(volume)) {
    const std::string key = key_of(name, brick);
    if (!entries_.contains(key) && !held_.contains(key)) missing.push_back(brick);
  }
  if (missing.empty()) return;
  keep_starting(volume, missing);
  follow_one(name);  // the volume may have been stopped meanwhile
}

}  // namespace ashlar::glusterd
