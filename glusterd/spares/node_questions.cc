// Sends and serves the operation volume-spare-node.
#include "glusterd/spares/node_questions.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "glusterd/services/brick_directory.h"
#include "glusterd/spares/spares.h"
#include "glusterd/state/json_text.h"
#include "protocol/previous_release.h"
#include "volfiles/graph_builder.h"

namespace ashlar::glusterd {
namespace {

constexpr Nanos spare_question_wait = std::chrono::seconds(10);

Outcome<Json> ask_spare_question(Services& services, const Gfid& uuid, const Volume& volume,
                                 Json args) {
  args["volname"] = volume.name;
  if (uuid == services.cluster.state().node) return answer_spare_question(services, Fields(args));
  const std::optional<Pool::Node> node = services.pool.find(uuid);
  if (!node) return refuse("its node is not in the pool");
  if (!node->is_connected) return refuse(fmt::format("{} is not connected", node->name()));
  const auto request = local_request(cli_protocol::op::volume_spare_node, std::move(args));
  TRY(cli_protocol::Reply reply, or_refuse(services.pool.ask(*node, request, spare_question_wait)));
  if (reply.op_ret != 0) return refuse(reply.op_errstr);
  return std::move(reply.data);
}

Outcome<Json> ask_about_loss(Services& services, const Volume& volume, const Brick& lost,
                             const Brick& survivor) {
  return ask_spare_question(services, survivor.node, volume,
                            {{"question", "lost-brick"},
                             {"leaf", leaf_name(volume, lost)},
                             {previous_release::inspects_files, false}});
}

Json local_brick_states(Services& services, const Volume& volume) {
  Json states = Json::object();
  for (const Brick& brick : services.bricks.local_bricks(volume)) {
    const std::shared_ptr<BrickProcess> process = services.bricks.find(volume.name, brick);
    const RestartFacts restarts = services.bricks.restart_facts(volume, brick);
    states[brick_name(brick)] = process == nullptr                                   ? "stopped"
                                : process->is_online()                               ? "online"
                                : restarts.is_restarting && restarts.failure.empty() ? "restarting"
                                                                                     : "offline";
  }
  return states;
}

Json local_outages(const Services& services, const Volume& volume) {
  Json list = Json::array();
  const Spares::Outages& outages = services.feature<Spares>().outages();
  if (const auto found = outages.find(volume.name); found != outages.end())
    for (const auto& [brick, outage] : found->second)
      list.push_back({{"brick", brick},
                      {"offline_s", (services.lane.now() - outage.since) / std::chrono::seconds(1)},
                      {"obstacle", outage.obstacle}});
  return Json{{"outages", std::move(list)}};
}

Outcome<Json> ask_heal_daemon(Services& services, const Volume& volume, const Fields& fields) {
  TRY(const std::string leaf, fields.text("leaf"));
  const Result<Json> answer = services.self_heal.ask(
      volume.name, msg::xlator_op,
      {{"action", "lost-brick"}, {"leaf", leaf}, {previous_release::inspects_files, false}},
      spare_question_wait);
  if (!answer) return refuse(describe(answer.error()));
  return *answer;
}

/// With `released_from`, it also releases an empty directory that is not a brick of that volume.
Outcome<Json> examine_directory(Services& services, const Fields& fields,
                                const Volume* released_from) {
  TRY(const std::string path, fields.text("path"));
  TRY(const DirectoryFacts facts, services.feature<Spares>().examine(path));
  if (released_from != nullptr && facts.is_empty) {
    const std::vector<Brick> bricks = services.bricks.local_bricks(*released_from);
    if (std::ranges::find(bricks, path, &Brick::path) == bricks.end())
      offload([&] { release_brick_directory(path, read_volume_id(path), false); });
  }
  return Json{{"is_empty", facts.is_empty},
              {"is_reserved", facts.is_reserved},
              {"bytes_free", facts.bytes_free},
              {"bytes_used", facts.bytes_used}};
}

}  // namespace

Outcome<Json> answer_spare_question(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("volname"));
  TRY(const std::string question, fields.text("question"));
  // A node that has just joined the pool may not know the volume yet.
  if (question == "directory") return examine_directory(services, fields, nullptr);
  TRY(const Volume volume, volume_named(services, name));
  if (question == "bricks") return local_brick_states(services, volume);
  if (question == "outages") return local_outages(services, volume);
  if (question == "lost-brick") return ask_heal_daemon(services, volume, fields);
  if (question == "peers") {
    Json uuids = Json::array();
    for (const Gfid& uuid : services.pool.reachable()) uuids.push_back(uuid.text());
    return Json{{"reachable", std::move(uuids)}};
  }
  if (question == "release") return examine_directory(services, fields, &volume);
  return refuse(fmt::format("{} is not supported yet by this release", question));
}

std::map<std::string, BrickState> brick_states(Services& services, const Volume& volume,
                                               std::span<const Brick> bricks) {
  std::set<Gfid> nodes;
  for (const Brick& brick : bricks) nodes.insert(brick.node);
  std::map<std::string, BrickState> states;
  parallel(nodes, [&](const Gfid& uuid) {
    const std::optional<Pool::Node> node = services.pool.find(uuid);
    const bool is_connected = uuid == services.cluster.state().node || (node && node->is_connected);
    const Outcome<Json> answer =
        ask_spare_question(services, uuid, volume, {{"question", "bricks"}});
    for (const Brick& brick : bricks) {
      if (brick.node != uuid) continue;
      const std::string word = answer ? text_in(*answer, brick_name(brick)) : "";
      states[brick_name(brick)] = !is_connected || word == "offline" ? BrickState::offline
                                  : word == "online"                 ? BrickState::online
                                  : word == "stopped"                ? BrickState::stopped
                                                                     : BrickState::unknown;
    }
    return Void{};
  });
  return states;
}

Outcome<DirectoryFacts> examine_directory(Services& services, const Volume& volume,
                                          const Brick& brick) {
  TRY(const Json facts, ask_spare_question(services, brick.node, volume,
                                           {{"question", "directory"}, {"path", brick.path}}));
  return DirectoryFacts{.is_empty = flag_in(facts, "is_empty"),
                        .is_reserved = flag_in(facts, "is_reserved"),
                        .bytes_free = number_in(facts, "bytes_free"),
                        .bytes_used = number_in(facts, "bytes_used")};
}

Outcome<Void> confirm_loss(Services& services, const Volume& volume, const Brick& lost,
                           const Brick& survivor) {
  const Outcome<Json> answer = ask_about_loss(services, volume, lost, survivor);
  if (!answer)
    return refuse(fmt::format("the self-heal daemon on {} cannot check the set: {}", survivor.host,
                              answer.error().text));
  if (flag_in(*answer, "is_replaceable")) return Void{};
  return refuse(text_in(*answer, "obstacle"));
}

bool is_reached_by_heal(Services& services, const Volume& volume, const Brick& lost,
                        const Brick& survivor) {
  const Outcome<Json> answer = ask_about_loss(services, volume, lost, survivor);
  return answer && !text_in(*answer, "obstacle").empty();
}

Outcome<Void> confirm_isolation(Services& services, const Volume& volume, const Brick& lost) {
  const auto confirm = [&](const Pool::Node& node) -> Outcome<Void> {
    if (!node.is_connected) return Void{};
    TRY(const Json answer,
        ask_spare_question(services, node.contact.uuid, volume, {{"question", "peers"}}));
    if (std::ranges::count(list_in(answer, "reachable"), Json(lost.node.text())) == 0)
      return Void{};
    return refuse(fmt::format("{} is still connected to {}", lost.host, node.name()));
  };
  for (const Outcome<Void>& confirmed : parallel(services.pool.others(), confirm))
    TRY_VOID(confirmed);
  return Void{};
}

Outcome<Void> release_spare(Services& services, const Volume& volume, const Brick& spare) {
  TRY_VOID(ask_spare_question(services, spare.node, volume,
                              {{"question", "release"}, {"path", spare.path}}));
  return Void{};
}

Outcome<Json> outages_at_leader(Services& services, const Volume& volume) {
  const Gfid leader = services.pool.leader();
  if (leader.is_null()) return refuse("this node does not reach a majority of the pool");
  TRY(const Json answer, ask_spare_question(services, leader, volume, {{"question", "outages"}}));
  return Json(list_in(answer, "outages"));
}

}  // namespace ashlar::glusterd
