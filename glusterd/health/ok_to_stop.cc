// Serves `peer ok-to-stop`. It asks the nodes for their health reports, the bricks for their
// clients, and surveys the heal state of the sets. See docs/internals/pool-commands.md.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "glusterd/commands/client_kinds.h"
#include "glusterd/commands/named_node.h"
#include "glusterd/credentials/refused_hosts.h"
#include "glusterd/heal/deleted_files.h"
#include "glusterd/health/health.h"
#include "glusterd/health/stop_verdict.h"
#include "glusterd/health/volume_health.h"
#include "glusterd/state/json_text.h"
#include "protocol/cli_protocol.h"

namespace ashlar::glusterd {
namespace {

/// What has not answered within this time counts as down.
constexpr Nanos stop_answer_wait = std::chrono::seconds(4);
/// The survey of a set ends after this time, and the answer is then no.
constexpr Nanos stop_survey_time = std::chrono::seconds(5);
constexpr std::size_t sets_at_once = 16;

/// Returns nothing if the query is late. It then goes on in `nursery`, so it must own what it uses.
/// Suspends.
template <class T>
std::optional<T> unless_late(Nursery& nursery, std::function<T()> query) {
  return Cached<T>().get(nursery, Nanos{0}, stop_answer_wait, std::move(query));
}

/// Collects the facts on the sets that have a brick on one node. All members suspend.
class StopInquiry {
 public:
  StopInquiry(Services& services, Nursery& nursery, const std::vector<PoolMember>& members,
              const Gfid& node)
      : services_(services), nursery_(nursery), members_(members), node_(node) {}

  /// with_checkpoints  repeats an examination, after the bricks that it has reached have synced
  void examine(std::vector<VolumeToCheck>& volumes, bool with_checkpoints) {
    std::vector<std::function<void()>> steps;
    for (VolumeToCheck& one : volumes) {
      const std::vector<std::span<const Brick>> sets = brick_sets(one.volume);
      for (std::size_t i = 0; i < sets.size(); ++i)
        if (needs_facts(one, sets[i], node_))
          steps.emplace_back([this, &one, i, with_checkpoints, set = sets[i]] {
            std::vector<Json> checkpoints;
            if (with_checkpoints) checkpoints = checkpoints_of(set, one.sets[i]);
            SetFacts facts = facts_of(one, set, checkpoints);
            one.sets[i] = std::move(facts);
          });
    }
    std::size_t next = 0;
    parallel(std::vector<int>(std::min(sets_at_once, steps.size())), [&](int) {
      while (next < steps.size()) steps[next++]();
      return Void{};
    });
  }

 private:
  /// A sync may take longer than `stop_answer_wait`, so only responsive bricks are asked for one.
  std::vector<Json> checkpoints_of(std::span<const Brick> set, const SetFacts& earlier) {
    const auto is_leaving = [&](const Brick& brick) { return brick.node == node_; };
    return request_checkpoints(set, is_leaving, [&](const Brick& brick, const Json& args) {
      const auto place = std::ranges::find(set, brick_name(brick),
                                           [](const Brick& one) { return brick_name(one); });
      if (earlier.clients[static_cast<std::size_t>(place - set.begin())] &&
          !late_nodes_.contains(brick.node))
        return services_.bricks.read_copy(brick, args);
      Json answer = answer_with(CopyState::present);
      answer["is_unsynced"] = true;
      return answer;
    });
  }

  // The clients come first. One that connects between the two steps may have written without the
  // brick until then, and the survey must find those changes.
  SetFacts facts_of(const VolumeToCheck& checked, std::span<const Brick> set,
                    std::span<const Json> checkpoints) {
    const Volume& volume = checked.volume;
    SetFacts facts;
    for (std::size_t i = 0; i < set.size(); ++i) {
      const BrickReport report = find_brick_report(members_, volume, set[i]);
      if (is_full_brick(volume, report)) facts.full.insert(i);
      if (report.restarts.keeps_crashing()) facts.crashing.insert(i);
    }
    facts.clients = parallel(set, [&](const Brick& brick) { return clients_of(volume, brick); });
    const Nanos until = services_.lane.now() + stop_survey_time;
    const auto is_leaving = [&](const Brick& brick) { return brick.node == node_; };
    facts.survey = survey_set(
        volume, set, is_leaving,
        [&](const Brick& brick, const Json& args) { return read_copy(volume, brick, args); },
        [&](const SetSurvey& so_far) {
          facts.is_survey_cut_short = services_.lane.now() > until;
          return facts.is_survey_cut_short || !has_current_quorum(checked, facts, so_far);
        },
        checkpoints);
    const auto ask_if_online = [&](const Brick& brick, const Json& args) {
      const bool is_online = find_brick_report(members_, volume, brick).state == "online";
      return is_online ? read_copy(volume, brick, args) : answer_with(CopyState::unreachable);
    };
    facts.deleted_files = deleted_files_at_risk(volume, set, is_leaving, ask_if_online);
    return facts;
  }

  /// A node that has been late once is not asked again, so that it delays the answer only once.
  std::optional<Json> ask(const Brick& brick, std::function<Json()> query) {
    if (late_nodes_.contains(brick.node)) return std::nullopt;
    std::optional<Json> answer = unless_late(nursery_, std::move(query));
    if (!answer) late_nodes_.insert(brick.node);
    return answer;
  }

  std::optional<BrickClients> clients_of(const Volume& volume, const Brick& brick) {
    if (find_brick_report(members_, volume, brick).state != "online") return std::nullopt;
    const std::optional<Json> answer = ask(brick, [&bricks = services_.bricks, volume, brick] {
      const Json question = {{"what", "client-list"}, {"check", true}};
      return bricks.ask(volume, {brick}, msg::brick_status, question).front().value_or(Json());
    });
    if (!answer || !answer->contains("processes")) return std::nullopt;
    BrickClients clients;
    for (const Json& session : list_in(*answer, "processes")) {
      BrickClient& client = clients[describe_client(session)];
      ++client.sessions;
      client.reopening += flag_in(session, "is_reopening") ? 1 : 0;
      client.is_silent |= flag_in(session, "is_silent");
    }
    return clients;
  }

  Json read_copy(const Volume& volume, const Brick& brick, const Json& args) {
    const std::string state = find_brick_report(members_, volume, brick).state;
    std::optional<Json> answer;
    if (state != "unknown" && state != "hung")
      answer = ask(brick, [&bricks = services_.bricks, brick, args] {
        return bricks.read_copy(brick, args);
      });
    return std::move(answer).value_or(answer_with(CopyState::unreachable));
  }

  Services& services_;
  Nursery& nursery_;
  const std::vector<PoolMember>& members_;
  const Gfid node_;
  std::set<Gfid> late_nodes_;
};

Outcome<Json> serve_ok_to_stop(Services& services, const Fields& fields) {
  TRY(const Gfid node, named_node(services, fields));
  return services.feature<Health>().ok_to_stop(node);
}

}  // namespace

// A cached report could be from a node that has failed since, so each node is asked again.
Outcome<Json> Health::ok_to_stop(const Gfid& node) {
  std::vector<PoolMember> members = parallel(all_nodes(services_), [&](const Pool::Node& member) {
    std::optional<Result<NodeReport>> report;
    if (member.is_connected)
      report = unless_late<Result<NodeReport>>(nursery_,
                                               [this, member] { return ask(member, Age::recent); });
    return PoolMember{member.contact.uuid, member.name(),
                      std::move(report).value_or(fail(Errno::notconn, "glusterd"))};
  });
  if (std::ranges::count(members, node, &PoolMember::uuid) == 0)
    return refuse("the node has just left the pool; see 'gluster pool list'");
  std::ranges::sort(members, {}, &PoolMember::name);
  std::vector<VolumeToCheck> volumes;
  for (const auto& [name, record] : services_.cluster.state().volumes)
    if (record.volume.status == VolumeStatus::started) volumes.push_back({record.volume});
  for (VolumeToCheck& one : volumes)
    one.loses_thin_arbiter = !one.volume.thin_arbiters.empty() &&
                             node_of_host(services_, one.volume.thin_arbiters.front().host) == node;
  const std::vector<Finding> refusals = survey_refused_hosts(services_);
  for (VolumeToCheck& one : volumes)
    for (const Finding& refusal : refusals)
      if (refusal.volume == one.volume.name) one.refusals.push_back(refusal);
  StopInquiry inquiry(services_, nursery_, members, node);
  const auto judge = [&](bool with_checkpoints) {
    inquiry.examine(volumes, with_checkpoints);
    return stop_verdict(
        node, members, volumes,
        find_value(services_.cluster.state().options, "cluster.server-quorum-ratio"));
  };
  // A waiting command asks every second, so the bricks sync only if nothing else is in the way.
  Json verdict = judge(false);
  if (flag_in(verdict, "ok")) verdict = judge(true);
  return verdict;
}

std::span<const Operation> stop_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::peer_ok_to_stop, serve_ok_to_stop, Access::inspect, false},
  };
  return operations;
}

}  // namespace ashlar::glusterd
