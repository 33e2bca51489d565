// Applies the quorum rules to what remains without a node, and words each obstacle and its remedy.
#include "glusterd/health/stop_verdict.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "core/text/name_text.h"
#include "glusterd/heal/deleted_files.h"
#include "glusterd/health/thin_arbiter.h"
#include "glusterd/health/volume_health.h"
#include "glusterd/services/self_heal.h"
#include "glusterd/services/server_quorum.h"
#include "glusterd/state/write_quorum.h"

namespace ashlar::glusterd {
namespace {

using Json = nlohmann::json;
/// Selects bricks by their position in the set.
using BrickChoice = std::function<bool(std::size_t)>;

bool forms_quorum(const VolumeToCheck& checked, const Brick& of_set, const BrickChoice& is_chosen) {
  const Volume part = part_with(checked.volume, geometry_of(checked.volume, of_set));
  std::vector<bool> chosen(set_size(part));
  for (std::size_t i = 0; i < chosen.size(); ++i) chosen[i] = is_chosen(i);
  if (checked.loses_thin_arbiter) return std::ranges::count(chosen, false) == 0;
  return redundancy_of_set(part, chosen) >= 0;
}

bool was_examined(const SurveyedCopy& copy) { return copy.state == CopyState::present; }

// A stale brick does not count, because a change of a file that it lacks would miss the quorum.
bool stays_current(const SetFacts& facts, const SetSurvey& survey, std::size_t brick) {
  const SurveyedCopy& copy = survey.copies[brick];
  return !copy.is_leaving && facts.clients[brick] && was_examined(copy) && !copy.is_stale &&
         !copy.is_unverified && !facts.full.contains(brick) && !facts.crashing.contains(brick);
}

class StopJudge {
 public:
  StopJudge(const Gfid& node, const std::vector<PoolMember>& members, const std::string* ratio)
      : node_(*std::ranges::find(members, node, &PoolMember::uuid)),
        members_(members),
        ratio_(ratio) {}

  void judge_majority();
  void judge_volume(const VolumeToCheck& checked);
  Json verdict() const {
    return {{"hostname", node_.name},
            {"uuid", node_.uuid.text()},
            {"ok", obstacles_.empty()},
            {"obstacles", obstacles_},
            {"warnings", warnings_}};
  }

 private:
  /// permanent  waiting cannot remove the obstacle
  enum class Duration : std::uint8_t { passing, permanent };

  void add(const char* code, const std::string& text, const std::string& remedy,
           Duration duration = Duration::passing) {
    obstacles_.push_back({{"code", code},
                          {"volume", volume_ == nullptr ? "" : volume_->name},
                          {"text", text},
                          {"remedy", remedy},
                          {"is_permanent", duration == Duration::permanent}});
  }
  std::size_t nodes_reached_by(const PoolMember& member) const;
  std::string missing_nodes() const;
  void judge_server_quorum();
  void judge_task();
  void judge_layout(const std::vector<std::span<const Brick>>& sets);
  void judge_set(std::span<const Brick> set, const SetFacts& facts);
  void judge_brick(const SetFacts& facts, std::size_t brick);
  void judge_clients(std::span<const Brick> set, const SetFacts& facts, const BrickChoice& counts);
  std::string heal_remedy() const {
    if (!is_self_heal_enabled(*volume_))
      return fmt::format("Self-heal is off; run 'gluster volume heal {} enable'", volume_->name);
    return fmt::format("Wait for heal; 'gluster volume heal {} info' shows what remains",
                       volume_->name);
  }

  const PoolMember& node_;
  const std::vector<PoolMember>& members_;
  const std::string* ratio_;
  const Volume* volume_ = nullptr;          // the one that is being judged
  const VolumeToCheck* checked_ = nullptr;  // the same, with its facts
  Json obstacles_ = Json::array(), warnings_ = Json::array();
};

/// Counts the member itself, but not the node that is to stop.
std::size_t StopJudge::nodes_reached_by(const PoolMember& member) const {
  if (!member.report || member.uuid == node_.uuid) return 0;
  return static_cast<std::size_t>(std::ranges::count_if(members_, [&](const PoolMember& other) {
    return other.report && other.uuid != node_.uuid &&
           std::ranges::count(member.report->lost_peers, other.uuid.text()) == 0;
  }));
}

std::string StopJudge::missing_nodes() const {
  std::vector<std::string> clauses;
  for (const PoolMember& member : members_) {
    if (member.uuid == node_.uuid) continue;
    if (!member.report) clauses.push_back(member.name + " does not answer");
    for (const PoolMember& other : members_)
      if (member.report && other.report && other.uuid != node_.uuid &&
          std::ranges::count(member.report->lost_peers, other.uuid.text()) > 0)
        clauses.push_back(fmt::format("{} does not reach {}", member.name, other.name));
  }
  return fmt::format("{}", fmt::join(clauses, ", "));
}

constexpr const char* nodes_remedy =
    "Start glusterd on those nodes, or repair the network; see 'gluster peer status'";

// Two nodes never have a majority without one of them, so a refusal would forbid every reboot.
void StopJudge::judge_majority() {
  const std::size_t size = members_.size(), needed = std::min(size / 2 + 1, size - 1);
  const auto suffices = [&](const PoolMember& one) { return nodes_reached_by(one) >= needed; };
  if (std::ranges::none_of(members_, suffices))
    add("pool-majority",
        size == 2
            ? fmt::format("a node of a pool of two may stop only while the other is up, but {}",
                          missing_nodes())
            : fmt::format("the pool needs {} of its {} nodes, but {}", needed, size,
                          missing_nodes()),
        nodes_remedy);
  if (size == 2)
    warnings_.push_back("a pool of two nodes cannot change its configuration while one is down");
}

void StopJudge::judge_server_quorum() {
  if (!ServerQuorum::is_wanted(*volume_)) return;
  const std::size_t size = members_.size();
  const auto loses_quorum = [&](const PoolMember& member) {
    return member.report && member.uuid != node_.uuid &&
           std::ranges::count(volume_->bricks, member.uuid, &Brick::node) > 0 &&
           !is_quorum(nodes_reached_by(member), size, ratio_);
  };
  if (std::ranges::none_of(members_, loses_quorum)) return;
  const std::string text = fmt::format("volume {} would lose server quorum", volume_->name);
  if (is_quorum(size - 1, size, ratio_))
    return add("server-quorum", fmt::format("{}, because {}", text, missing_nodes()), nodes_remedy);
  add("server-quorum", fmt::format("{}, which needs all {} nodes", text, size),
      "Add a node to the pool, lower cluster.server-quorum-ratio, or stop the volume",
      Duration::permanent);
}

void StopJudge::judge_task() {
  for (const PoolMember& member : members_) {
    if (!member.report) continue;
    const auto found = member.report->volumes.find(volume_->name);
    if (found == member.report->volumes.end() || !found->second.task.is_running) continue;
    return add(
        "task-running",
        fmt::format("a {} task of volume {} is running", found->second.task.kind, volume_->name),
        fmt::format("Wait for its end, or stop it; 'gluster volume status {} tasks' shows it",
                    volume_->name));
  }
}

void StopJudge::judge_layout(const std::vector<std::span<const Brick>>& sets) {
  std::vector<std::string> needed;
  for (const std::span<const Brick> set : sets)
    for (const Brick& brick : set)
      if (brick.node == node_.uuid && !needs_facts(*checked_, set, node_.uuid))
        needed.push_back(brick_name(brick));
  if (needed.empty()) return;
  add("no-redundancy",
      fmt::format("volume {} has too little redundancy to do without {}", volume_->name,
                  fmt::join(needed, ", ")),
      fmt::format("Run 'gluster volume stop {}' first, or accept that its files there are "
                  "unavailable. To avoid that, give each set a quorum of bricks on other nodes",
                  volume_->name),
      Duration::permanent);
}

void StopJudge::judge_brick(const SetFacts& facts, std::size_t brick) {
  const SetSurvey& survey = facts.survey;
  const SurveyedCopy& copy = survey.copies[brick];
  const bool has_answered = facts.clients[brick].has_value();
  const std::string name =
      fmt::format("brick {} of volume {}", brick_name(copy.brick), volume_->name);
  if (!has_answered || !was_examined(copy)) {
    const std::string state = find_brick_report(members_, *volume_, copy.brick).state;
    return add("brick-down",
               name + (state == "offline"   ? " does not run"
                       : state == "held"    ? " waits for server quorum"
                       : state == "hung"    ? " has a disk that does not answer"
                       : state == "unknown" ? " is on a node that does not answer"
                       : has_answered       ? " does not report its heal state"
                                            : " does not respond"),
               "Bring it back; 'gluster health' shows how");
  }
  if (facts.full.contains(brick))
    add("brick-full", name + " is full", "Free space on its disk, or enlarge the disk");
  if (facts.crashing.contains(brick))
    add("brick-crashing", name + " keeps crashing", RestartFacts::crash_remedy(copy.brick.host));
  if (copy.is_unsynced)
    add("brick-unverified", name + " could not sync its disk",
        "Look for disk errors in its log; if the disk is only busy, repeat this command");
  else if (copy.is_unverified)
    add("brick-unverified", name + " may have lost recent changes in a power loss", heal_remedy());
  else if (copy.is_stale)
    add("heal-pending",
        fmt::format("{} needs heal; the set's pending files include {}", name,
                    fmt::join(survey.awaiting_heal, ", ")),
        heal_remedy());
}

void StopJudge::judge_set(std::span<const Brick> set, const SetFacts& facts) {
  const SetSurvey& survey = facts.survey;
  const auto own = std::ranges::find(set, node_.uuid, &Brick::node);
  const std::string name =
      fmt::format("the set of brick {} in volume {}",
                  brick_name(own == set.end() ? set.front() : *own), volume_->name);
  const auto is_unexamined = [&](std::size_t i) { return !was_examined(survey.copies[i]); };
  const bool has_quorum = has_current_quorum(*checked_, facts, survey);
  if (!has_quorum) {
    for (std::size_t i = 0; i < set.size(); ++i)
      if (!survey.copies[i].is_leaving) judge_brick(facts, i);
  } else if (!survey.at_risk.empty()) {
    add("heal-pending",
        fmt::format("{} would have too few good copies of {}", name,
                    fmt::join(survey.at_risk, ", ")),
        heal_remedy());
  } else if (facts.is_survey_cut_short) {
    add("heal-pending", name + " has too many pending files to examine", heal_remedy());
  } else if (forms_quorum(*checked_, set.front(), is_unexamined)) {
    add("heal-unknown",
        name + " may have changes that are only on bricks whose heal state cannot be read",
        "Start glusterd on the nodes of these bricks; see 'gluster health'");
  }
  for (const Brick& brick : set)
    if (has_quorum && brick.node != node_.uuid &&
        find_brick_report(members_, *volume_, brick).lead.is_waiting)
      add("heal-pending",
          fmt::format("brick {} of volume {} cannot serve alone yet", brick_name(brick),
                      volume_->name),
          heal_remedy());
  if (has_quorum && !facts.deleted_files.empty())
    add("deleted-file-open",
        fmt::format("{} would lose files that are deleted but still open, including {}", name,
                    facts.deleted_files),
        deleted_files_remedy);
  // While bricks are in the way, this names the clients that would be in the way afterwards.
  judge_clients(set, facts, [&](std::size_t i) {
    return has_quorum ? stays_current(facts, survey, i)
                      : !survey.copies[i].is_leaving && facts.clients[i];
  });
}

/// Each client that any brick of the set knows needs a quorum among the bricks that count.
void StopJudge::judge_clients(std::span<const Brick> set, const SetFacts& facts,
                              const BrickChoice& counts) {
  constexpr std::size_t named_max = 10;
  if (!forms_quorum(*checked_, set.front(), counts)) return;
  std::map<std::string, std::size_t> sessions;
  // A process that answers no brick is suspended or gone, which says nothing about its links.
  std::set<std::string> answering;
  for (const std::optional<BrickClients>& clients : facts.clients)
    for (const auto& [name, client] : clients.value_or(BrickClients())) {
      sessions[name] = std::max(sessions[name], client.sessions);
      if (!client.is_silent) answering.insert(name);
    }
  std::map<std::size_t, std::vector<std::string>> absent, reopening;  // by brick
  for (const auto& process : sessions) {
    const auto on = [&](std::size_t i) {
      const auto found = facts.clients[i]->find(process.first);
      if (found == facts.clients[i]->end()) return BrickClient();
      return found->second.is_silent && answering.contains(process.first) ? BrickClient()
                                                                          : found->second;
    };
    const auto is_ready = [&](std::size_t i) {
      return counts(i) && on(i).sessions - on(i).reopening == process.second;
    };
    bool misses_any = false;
    for (std::size_t i = 0; i < set.size(); ++i) misses_any |= counts(i) && !is_ready(i);
    if (!misses_any || forms_quorum(*checked_, set.front(), is_ready)) continue;
    for (std::size_t i = 0; i < set.size(); ++i)
      if (counts(i) && !is_ready(i))
        (on(i).reopening > 0 ? reopening : absent)[i].push_back(
            name_text::for_terminal(process.first));
  }
  const auto text = [&](std::size_t brick, const char* what, std::span<const std::string> names) {
    const std::size_t named = std::min(names.size(), named_max);
    return fmt::format(
        "clients of volume {} {} brick {}: {}{}", volume_->name, what, brick_name(set[brick]),
        fmt::join(names.first(named), ", "),
        named < names.size() ? fmt::format(", and {} more", names.size() - named) : "");
  };
  for (const auto& [brick, names] : absent)
    add("client-not-connected", text(brick, "are not connected to", names),
        "Clients retry every few seconds, and bricks drop a client that has vanished within a "
        "minute. If this lasts longer, read the client's log and check the firewall");
  for (const auto& [brick, names] : reopening)
    add("client-reopening", text(brick, "are still reopening files and reclaiming locks on", names),
        "Wait until they have finished");
}

void StopJudge::judge_volume(const VolumeToCheck& checked) {
  volume_ = &checked.volume;
  checked_ = &checked;
  judge_server_quorum();
  for (const Finding& refusal : checked.refusals)
    add("host-refused", refusal.text, refusal.remedy, Duration::permanent);
  const std::vector<std::span<const Brick>> sets = brick_sets(*volume_);
  judge_layout(sets);
  for (const auto& [number, facts] : checked.sets) judge_set(sets.at(number), facts);
  if (std::ranges::count(volume_->bricks, node_.uuid, &Brick::node) == 0) return;
  for (const ThinArbiterProblem& problem : thin_arbiter_problems(*volume_, members_))
    if (std::ranges::any_of(sets[problem.set], [&](const Brick& brick) {
          return brick.node == node_.uuid && &brick != problem.stale;
        }))
      add("thin-arbiter", problem.text, problem.remedy);
  judge_task();
}

}  // namespace

bool needs_facts(const VolumeToCheck& checked, std::span<const Brick> set, const Gfid& node) {
  return (checked.loses_thin_arbiter || std::ranges::count(set, node, &Brick::node) > 0) &&
         forms_quorum(checked, set.front(), [&](std::size_t i) { return set[i].node != node; });
}

bool has_current_quorum(const VolumeToCheck& checked, const SetFacts& facts,
                        const SetSurvey& survey) {
  return forms_quorum(checked, survey.copies.front().brick,
                      [&](std::size_t i) { return stays_current(facts, survey, i); });
}

Json stop_verdict(const Gfid& node, const std::vector<PoolMember>& members,
                  const std::vector<VolumeToCheck>& volumes, const std::string* quorum_ratio) {
  StopJudge judge(node, members, quorum_ratio);
  judge.judge_majority();
  for (const VolumeToCheck& volume : volumes) judge.judge_volume(volume);
  return judge.verdict();
}

}  // namespace ashlar::glusterd
