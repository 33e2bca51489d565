// Pairs the events BRICK_LAGGING and BRICK_REJOINED of all nodes.
#include "glusterd/health/lagging_bricks.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>
#include <ranges>
#include <string>

#include "glusterd/health/volume_health.h"

namespace ashlar::glusterd {
namespace {

/// A client that is unmounted, or that has lost its volfile server, reports no return.
constexpr std::int64_t lag_event_lifetime_s = 600;

std::string event_field(const EventReport& event, const std::string& key) {
  const auto found = event.fields.find(key);
  return found == event.fields.end() ? "" : found->second;
}

/// The latest event about the brick from each host of clients.
std::map<std::string, const EventReport*> latest_lag_events(
    const Volume& volume, const Brick& brick, const std::vector<PoolMember>& members) {
  std::map<std::string, const EventReport*> latest;
  for (const PoolMember& member : members) {
    if (!member.report) continue;
    for (const EventReport& event : member.report->events | std::views::reverse) {
      if (event.name != "BRICK_LAGGING" && event.name != "BRICK_REJOINED") continue;
      if (event_field(event, "volume") != volume.name ||
          event_field(event, "brick") != brick_name(brick))
        continue;
      const std::string client = event_field(event, "client");
      const bool is_local = client == "localhost" || client == "127.0.0.1" || client == "::1";
      const EventReport*& known = latest[is_local ? member.name : client];
      if (known == nullptr || known->time <= event.time) known = &event;
    }
  }
  return latest;
}

}  // namespace

void judge_lagging_bricks(const Volume& volume, const std::vector<PoolMember>& members,
                          std::int64_t now_s, std::vector<Problem>& problems) {
  if (volume.status != VolumeStatus::started) return;
  for (const Brick& brick : volume.bricks) {
    if (find_brick_report(members, volume, brick).state == "offline") continue;
    std::vector<std::string> clients;
    std::string reason;
    for (const auto& [client, event] : latest_lag_events(volume, brick, members)) {
      if (event->name != "BRICK_LAGGING" || now_s - event->time > lag_event_lifetime_s) continue;
      clients.push_back(client);
      reason = event_field(*event, "reason") == "its disk is stalled" ? "its disk is stalled"
                                                                      : "it does not answer";
    }
    if (clients.empty()) continue;
    Problem problem = make_problem(
        coded("brick-lagging"), Severity::warning,
        fmt::format("clients on {} continue without brick {} of volume {}, because {}",
                    fmt::join(clients, ", "), brick_name(brick), volume.name, reason),
        fmt::format("Check the disk of the brick, and the network between these clients and {}. "
                    "The clients return by themselves",
                    brick.host));
    problem.volume = volume.name;
    if (const auto host = std::ranges::find(members, brick.node, &PoolMember::uuid);
        host != members.end())
      problem.nodes = {host->name};
    problems.push_back(std::move(problem));
  }
}

}  // namespace ashlar::glusterd
