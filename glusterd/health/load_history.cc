// Samples the counters of the local bricks, and adds up the histories of the nodes.
#include "glusterd/health/load_history.h"

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <vector>

#include "glusterd/health/health.h"
#include "glusterd/monitor/monitor.h"
#include "glusterd/state/json_text.h"
#include "protocol/cli_protocol.h"

namespace ashlar::glusterd {
namespace {

using LoadByTime = std::map<std::int64_t, LoadByKind>;

Json history_points(const LoadByTime& loads) {
  Json points = Json::array();
  for (const auto& [time_s, load] : loads)
    points.push_back({{"time", time_s}, {"load", load_json(load)}});
  return points;
}

void add_history_points(const Json& history, LoadByTime& loads) {
  const auto rate = [](const Json& load, const char* name) {
    const auto found = load.find(name);
    return found != load.end() && found->is_number() ? found->get<double>() : 0;
  };
  for (const Json& point : list_in(history, "points")) {
    LoadByKind& sum = loads[static_cast<std::int64_t>(number_in(point, "time"))];
    const Json kinds = object_in(point, "load");
    for (const auto& [kind, load] : kinds.items())
      sum[kind] += Load{rate(load, "requests"), rate(load, "bytes"), rate(load, "seconds")};
  }
}

}  // namespace

void LoadHistory::start() {
  nursery_.spawn([this] {
    for (;;) {
      const FileTime now = services_.lane.wall_time();
      const std::int64_t due_s = (now.sec / step_s + 1) * step_s;
      // The margin keeps an early wakeup from sampling the same step twice.
      const Nanos wait =
          std::chrono::seconds(due_s - now.sec) - Nanos(now.nsec) + std::chrono::milliseconds(50);
      if (this_fiber::sleep_for(wait) == Wake::canceled) return;
      if (services_.cluster.state().settings.console.is_enabled() ||
          services_.lane.now() < wanted_until_)
        record(due_s);
      else
        points_.clear();
    }
  });
}

void LoadHistory::record(std::int64_t time_s) {
  const NodeFacts facts = services_.feature<Monitor>().node_facts();
  std::erase_if(meters_, [&](const auto& entry) {
    return std::ranges::find(facts.bricks, entry.first, &BrickFacts::name) == facts.bricks.end();
  });
  std::map<std::string, LoadByKind> loads;
  for (const BrickFacts& brick : facts.bricks) {
    if (!brick.traffic) continue;
    LoadMeter& meter = meters_.try_emplace(brick.name, 3.0 * step_s).first->second;
    for (const auto& [kind, load] : meter.update(*brick.traffic).kinds)
      loads[brick.volume][kind] += load;
  }
  // Points that are not in the past are left from before the clock was set back.
  for (auto& [volume, points] : points_)
    std::erase_if(points, [&](const Point& point) {
      return point.time_s <= time_s - length_s || point.time_s >= time_s;
    });
  std::erase_if(points_, [&](const auto& entry) {
    return entry.second.empty() || services_.cluster.state().find(entry.first) == nullptr;
  });
  for (auto& [volume, load] : loads) points_[volume].push_back({time_s, std::move(load)});
}

Json LoadHistory::of_this_node(const std::string& volume) {
  wanted_until_ = services_.lane.now() + std::chrono::seconds(length_s);
  LoadByTime loads;
  for (const auto& [name, points] : points_) {
    if (!volume.empty() && name != volume) continue;
    for (const Point& point : points)
      for (const auto& [kind, load] : point.load) loads[point.time_s][kind] += load;
  }
  return {{"points", history_points(loads)}};
}

Json LoadHistory::of_pool(const std::string& volume, const std::string& node) {
  constexpr std::int64_t sampling_s = 3;  // some nodes may still lack a younger point
  const std::int64_t complete_s = services_.lane.wall_time().sec - sampling_s;
  std::vector<Pool::Node> nodes = all_nodes(services_);
  std::erase_if(nodes, [&](const Pool::Node& one) {
    return !node.empty() && one.contact.uuid.text() != node;
  });
  const auto request = local_request(cli_protocol::op::health_history, {{"volname", volume}});
  LoadByTime loads;
  std::vector<std::string> missing;
  parallel(nodes, [&](const Pool::Node& one) {
    Result<cli_protocol::Reply> reply = fail(Errno::notconn, "glusterd");
    if (one.contact.uuid == services_.cluster.state().node)
      reply = cli_protocol::Reply{.data = of_this_node(volume)};
    else if (one.is_connected)
      reply = services_.pool.ask(one, request, std::chrono::seconds(3));
    if (reply && reply->op_ret == 0)
      add_history_points(reply->data, loads);
    else
      missing.push_back(one.name());
    return Void{};
  });
  loads.erase(loads.upper_bound(complete_s), loads.end());
  std::ranges::sort(missing);
  return {{"step_s", step_s}, {"points", history_points(loads)}, {"missing_nodes", missing}};
}

}  // namespace ashlar::glusterd
