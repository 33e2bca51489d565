// Judges the nodes and the pool's majority, merges doctor's findings, and assembles the report.
#include "glusterd/health/pool_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "core/manual.h"
#include "glusterd/health/activity.h"
#include "glusterd/health/lagging_bricks.h"
#include "glusterd/health/problems.h"
#include "glusterd/health/silences.h"
#include "glusterd/health/volume_health.h"

namespace ashlar::glusterd {
namespace {

using Json = nlohmann::json;

void judge_connections(const ClusterState& state, const PoolMember& member,
                       const std::vector<PoolMember>& members, std::vector<Problem>& problems) {
  const auto add = [&](const ProblemKind& kind, std::string text, std::string remedy) {
    problems.push_back(make_problem(kind, Severity::degraded, std::move(text), std::move(remedy)));
    problems.back().nodes = {member.name};
  };
  if (!member.report && member.report.error() == Errno::notconn)
    return add(coded("node-down"), fmt::format("node {} is not connected", member.name),
               "Check the host and its network, and run 'systemctl start glusterd' there. If it is "
               "lost for good, see " ASHLAR_DOC_DIR "docs/guide/replacing-a-host.md");
  if (!member.report)
    return add(
        coded("node-not-reporting"),
        fmt::format("node {} does not report: {}", member.name, member.report.error().detail),
        "Check the host's network and load, and run 'gluster doctor' there");
  for (const PoolMember& other : members) {
    if (!other.report || std::ranges::count(member.report->lost_peers, other.uuid.text()) == 0)
      continue;
    add(coded("nodes-disconnected"),
        fmt::format("node {} does not reach node {}", member.name, other.name),
        fmt::format("Check the network between them, and run 'gluster doctor' on {}", member.name));
    if (state.settings.of_node(other.uuid).is_in_maintenance) problems.back().causes = {other.name};
  }
}

// The nodes read a quota's usage at different moments, so the figures that end the text can differ.
std::string_view without_usage(std::string_view code, std::string_view text) {
  const bool has_usage =
      code == coded("quota-soft-limit").code || code == coded("quota-hard-limit").code;
  return has_usage ? text.substr(0, text.rfind(": ")) : text;
}

// A finding that several nodes make is listed once.
void merge_findings(const PoolMember& member, std::vector<Problem>& problems) {
  if (!member.report) return;
  for (const Finding& finding : member.report->findings) {
    if (finding.code == coded("node-maintenance").code) continue;  // see maintenance_problem()
    auto same =
        std::ranges::find(problems, without_usage(finding.code, finding.text),
                          [](const Problem& one) { return without_usage(one.code, one.text); });
    const Severity severity =
        finding.state == Finding::State::problem ? Severity::degraded : Severity::warning;
    if (same == problems.end())
      same = problems.insert(
          same, {severity, finding.topic, finding.text, finding.remedy, "", {}, finding.topic});
    if (!finding.code.empty()) same->code = finding.code;
    if (same->volume.empty()) same->volume = finding.volume;  // an earlier release names none
    if (std::ranges::count(same->nodes, member.name) == 0) same->nodes.push_back(member.name);
  }
}

// `volume start force` would heal a whole brick onto the file system below its unmounted disk.
void defer_to_directory_findings(const std::vector<Problem>& findings,
                                 std::vector<Problem>& problems) {
  for (const Problem& finding : findings) {
    if (finding.code != coded("brick-directory").code) continue;
    for (Problem& problem : problems)
      if (problem.code == coded("brick-down").code && problem.volume == finding.volume &&
          std::ranges::find_first_of(problem.nodes, finding.nodes) != problem.nodes.end())
        problem.remedy = "Solve the problem brick-directory on that node before you start it";
  }
}

Json node_health(const ClusterState& state, const std::vector<PoolMember>& members,
                 const PoolMember& member) {
  std::uint64_t bricks = 0, online = 0, size_bytes = 0, free_bytes = 0;
  std::set<std::uint64_t> file_systems;
  for (const auto& [name, record] : state.volumes) {
    for (const Brick& brick : record.volume.bricks) {
      if (brick.node != member.uuid || record.volume.status != VolumeStatus::started) continue;
      const BrickReport report = find_brick_report(members, record.volume, brick);
      ++bricks;
      online += report.state == "online" ? 1 : 0;
      if (report.size_bytes == 0 || (brick.fsid != 0 && !file_systems.insert(brick.fsid).second))
        continue;
      size_bytes += report.size_bytes;
      free_bytes += report.free_bytes;
    }
  }
  const NodeSettings settings = state.settings.of_node(member.uuid);
  return {{"name", member.name},
          {"uuid", member.uuid.text()},
          {"is_local", member.uuid == state.node},
          {"state", member.report ? "online" : "unreachable"},
          {"version", member.report ? member.report->version : ""},
          {"is_checked", member.report && member.report->is_checked},
          {"is_in_maintenance", settings.is_in_maintenance},
          {"rack", settings.rack},
          {"zone", settings.zone},
          {"bricks", bricks},
          {"bricks_online", online},
          {"size_bytes", size_bytes},
          {"free_bytes", free_bytes}};
}

/// For a node that knows no leader. `peer recover` is no remedy while most nodes are running.
Problem quorum_problem(const std::vector<PoolMember>& members) {
  const auto answered = std::ranges::count_if(
      members, [](const PoolMember& member) { return member.report.has_value(); });
  if (2 * answered > std::ssize(members))
    return make_problem(
        coded("pool-no-leader"), Severity::critical,
        "this node knows no leader of the pool, so it cannot change the configuration",
        "An election takes a few seconds. If this lasts longer, run 'gluster doctor' and read "
        "glusterd.log on each node");
  return make_problem(
      coded("pool-no-leader"), Severity::critical,
      "this node reaches no majority of the pool, so it cannot change the configuration",
      "Run 'gluster health' on another node, and bring the nodes back. If they are lost for good, "
      "see 'gluster peer recover'");
}

/// The pool reports this even while the node is down, so that nobody forgets to end it.
Problem maintenance_problem(const PoolMember& member) {
  Problem problem = make_problem(
      coded("node-maintenance"), Severity::warning,
      fmt::format("node {} is in maintenance, so its outage is not reported and no spare replaces "
                  "its bricks",
                  member.name),
      fmt::format("When the work is done, run 'gluster peer maintenance {} off'", member.name));
  problem.nodes = {member.name};
  return problem;
}

Json problem_json(const Problem& problem) {
  const ProblemKind* kind = find_problem_kind(problem.code);
  Json entry = {{"severity", severity_name(problem.severity)},
                {"code", problem.code},
                {"title", kind != nullptr ? std::string(kind->title) : problem.topic + " problems"},
                {"topic", problem.topic},
                {"text", problem.text},
                {"remedy", problem.remedy},
                {"volume", problem.volume},
                {"nodes", problem.nodes}};
  if (problem.silenced_by.empty()) return entry;
  entry["silenced_by"] = problem.silenced_by;
  entry["until"] = problem.muted_until_s == 0 ? Json() : Json(problem.muted_until_s);
  return entry;
}

/// Adds the problems to the report, and the verdicts that follow from those that are not silenced.
void add_problems(std::vector<Problem> problems, Json& report) {
  std::ranges::stable_sort(problems, std::greater{}, &Problem::severity);
  report["problems"] = report["silenced"] = Json::array();
  std::map<std::string, Severity> worst;  // by volume
  for (const Problem& problem : problems) {
    const bool counts = problem.silenced_by.empty();
    report[counts ? "problems" : "silenced"].push_back(problem_json(problem));
    if (counts) worst[problem.volume] = std::max(worst[problem.volume], problem.severity);
  }
  std::erase_if(problems, [](const Problem& problem) { return !problem.silenced_by.empty(); });
  report["verdict"] = severity_name(worst_of(problems));
  for (Json& volume : report["volumes"]) {
    const Severity severity = worst[volume["name"].get<std::string>()];
    if (volume["state"] == "healthy" ||
        (volume["state"] == "degraded" && severity == Severity::critical))
      volume["state"] = severity_name(severity);
  }
}

}  // namespace

Json pool_report(const ClusterState& state, const std::vector<PoolMember>& members,
                 bool has_majority, std::int64_t now_s) {
  std::vector<Problem> problems;
  if (!has_majority) problems.push_back(quorum_problem(members));
  Silences silences(state.settings.mutes, now_s);
  Json nodes = Json::array(), volumes = Json::array(), mutes = Json::array();
  std::uint64_t size_bytes = 0, free_bytes = 0;
  for (const PoolMember& member : members) {
    judge_connections(state, member, members, problems);
    if (state.settings.of_node(member.uuid).is_in_maintenance) {
      silences.add_maintenance(member.name);
      problems.push_back(maintenance_problem(member));
    }
    nodes.push_back(node_health(state, members, member));
    size_bytes += nodes.back()["size_bytes"].get<std::uint64_t>();
    free_bytes += nodes.back()["free_bytes"].get<std::uint64_t>();
  }
  std::vector<Problem> findings;
  for (const PoolMember& member : members) merge_findings(member, findings);
  for (const auto& [name, record] : state.volumes) {
    volumes.push_back(volume_health(record.volume, members, problems));
    judge_lagging_bricks(record.volume, members, now_s, problems);
  }
  defer_to_directory_findings(findings, problems);
  problems.insert(problems.end(), findings.begin(), findings.end());
  for (Problem& problem : problems) silences.apply(problem);
  for (const Mute& mute : silences.mutes())
    mutes.push_back({{"code", mute.code}, {"volume", mute.volume}, {"until", mute.until_s}});
  Json report = {{"time", now_s},
                 {"has_majority", has_majority},
                 {"size_bytes", size_bytes},
                 {"free_bytes", free_bytes},
                 {"nodes", std::move(nodes)},
                 {"volumes", std::move(volumes)},
                 {"mutes", std::move(mutes)}};
  add_problems(std::move(problems), report);
  add_activity(members, report);
  return report;
}

}  // namespace ashlar::glusterd
