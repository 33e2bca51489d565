// Judges the nodes and the pool's majority, merges doctor's findings, and assembles the report.
#include "glusterd/health/pool_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "core/manual.h"
#include "glusterd/health/activity.h"
#include "glusterd/health/problems.h"
#include "glusterd/health/volume_health.h"

namespace ashlar::glusterd {
namespace {

using Json = nlohmann::json;

void judge_connections(const PoolMember& member, const std::vector<PoolMember>& members,
                       std::vector<Problem>& problems) {
  const auto add = [&](std::string text, std::string remedy) {
    problems.push_back(
        {Severity::degraded, "peers", std::move(text), std::move(remedy), "", {member.name}});
  };
  if (!member.report && member.report.error() == Errno::notconn)
    return add(fmt::format("node {} is not connected", member.name),
               "Check the host and its network, and run 'systemctl start glusterd' there. If it is "
               "lost for good, see " ASHLAR_DOC_DIR "docs/guide/replacing-a-host.md");
  if (!member.report)
    return add(
        fmt::format("node {} does not report: {}", member.name, member.report.error().detail),
        "Check the host's network and load, and run 'gluster doctor' there");
  for (const PoolMember& other : members)
    if (other.report && std::ranges::count(member.report->lost_peers, other.uuid.text()) > 0)
      add(fmt::format("node {} does not reach node {}", member.name, other.name),
          fmt::format("Check the network between them, and run 'gluster doctor' on {}",
                      member.name));
}

// A finding that several nodes make is listed once.
void merge_findings(const PoolMember& member, std::vector<Problem>& problems) {
  if (!member.report) return;
  for (const Finding& finding : member.report->findings) {
    auto same = std::ranges::find(problems, finding.text, &Problem::text);
    const Severity severity =
        finding.state == Finding::State::problem ? Severity::degraded : Severity::warning;
    if (same == problems.end())
      same = problems.insert(same, {severity, finding.topic, finding.text, finding.remedy, "", {}});
    if (same->volume.empty()) same->volume = finding.volume;  // an earlier release names none
    if (std::ranges::count(same->nodes, member.name) == 0) same->nodes.push_back(member.name);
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
  return {{"name", member.name},
          {"uuid", member.uuid.text()},
          {"is_local", member.uuid == state.node},
          {"state", member.report ? "online" : "unreachable"},
          {"version", member.report ? member.report->version : ""},
          {"is_checked", member.report && member.report->is_checked},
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
    return {.severity = Severity::critical,
            .topic = "quorum",
            .text = "this node knows no leader of the pool, so it cannot change the configuration",
            .remedy =
                "An election takes a few seconds. If this lasts longer, run 'gluster doctor' "
                "and read glusterd.log on each node"};
  return {
      .severity = Severity::critical,
      .topic = "quorum",
      .text = "this node reaches no majority of the pool, so it cannot change the configuration",
      .remedy =
          "Run 'gluster health' on another node, and bring the nodes back. If they are "
          "lost for good, see 'gluster peer recover'"};
}

}  // namespace

Json pool_report(const ClusterState& state, const std::vector<PoolMember>& members,
                 bool has_majority) {
  std::vector<Problem> problems;
  if (!has_majority) problems.push_back(quorum_problem(members));
  Json nodes = Json::array(), volumes = Json::array(), listed = Json::array();
  std::uint64_t size_bytes = 0, free_bytes = 0;
  for (const PoolMember& member : members) {
    judge_connections(member, members, problems);
    nodes.push_back(node_health(state, members, member));
    size_bytes += nodes.back()["size_bytes"].get<std::uint64_t>();
    free_bytes += nodes.back()["free_bytes"].get<std::uint64_t>();
  }
  std::vector<Problem> findings;
  for (const PoolMember& member : members) merge_findings(member, findings);
  for (const auto& [name, record] : state.volumes)
    volumes.push_back(volume_health(record.volume, members, findings, problems));
  problems.insert(problems.end(), findings.begin(), findings.end());
  std::ranges::stable_sort(problems, std::greater{}, &Problem::severity);
  for (const Problem& problem : problems)
    listed.push_back({{"severity", severity_name(problem.severity)},
                      {"topic", problem.topic},
                      {"text", problem.text},
                      {"remedy", problem.remedy},
                      {"volume", problem.volume},
                      {"nodes", problem.nodes}});
  Json report = {{"verdict", severity_name(worst_of(problems))},
                 {"has_majority", has_majority},
                 {"size_bytes", size_bytes},
                 {"free_bytes", free_bytes},
                 {"nodes", std::move(nodes)},
                 {"volumes", std::move(volumes)},
                 {"problems", std::move(listed)}};
  add_activity(members, report);
  return report;
}

}  // namespace ashlar::glusterd
