// Sums the load of each volume's bricks, ranks the clients, and merges the nodes' events.
#include "glusterd/health/activity.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "glusterd/health/load.h"

namespace ashlar::glusterd {
namespace {

using Json = nlohmann::json;
/// By volume, and then by kind of request or by client.
using LoadsByVolume = std::map<std::string, std::map<std::string, Load>>;

constexpr std::size_t listed_clients_max = 10, listed_events_max = 30;

Json highest_ranked(std::vector<std::pair<double, Json>> ranked, std::size_t count) {
  std::ranges::stable_sort(ranked, std::greater{}, [](const auto& one) { return one.first; });
  Json list = Json::array();
  for (std::size_t i = 0; i < std::min(count, ranked.size()); ++i)
    list.push_back(std::move(ranked[i].second));
  return list;
}

Json busiest_clients(const LoadsByVolume& clients) {
  std::vector<std::pair<double, Json>> ranked;
  for (const auto& [volume, loads] : clients)
    for (const auto& [name, load] : loads)
      ranked.emplace_back(weight_of(load), Json{{"name", name},
                                                {"volume", volume},
                                                {"requests", load.requests},
                                                {"bytes", load.bytes}});
  return highest_ranked(std::move(ranked), listed_clients_max);
}

Json newest_events(const std::vector<PoolMember>& members) {
  std::vector<std::pair<double, Json>> ranked;
  for (const PoolMember& member : members) {
    if (!member.report) continue;
    for (const EventReport& event : member.report->events)
      ranked.emplace_back(static_cast<double>(event.time), Json{{"time", event.time},
                                                                {"node", member.name},
                                                                {"name", event.name},
                                                                {"fields", event.fields}});
  }
  return highest_ranked(std::move(ranked), listed_events_max);
}

}  // namespace

void add_activity(const std::vector<PoolMember>& members, Json& report) {
  LoadsByVolume kinds, clients;
  std::map<std::string, LoadByKind> of_nodes;
  for (const PoolMember& member : members) {
    if (!member.report) continue;
    for (const auto& [volume, there] : member.report->volumes) {
      for (const auto& [name, brick] : there.bricks) {
        for (const auto& [kind, load] : brick.load.kinds) {
          kinds[volume][kind] += load;
          of_nodes[member.name][kind] += load;
        }
        for (const auto& [client, load] : brick.load.clients) clients[volume][client] += load;
      }
    }
  }
  for (Json& volume : report["volumes"])
    volume["load"] = load_json(kinds[volume["name"].get<std::string>()]);
  for (Json& node : report["nodes"])
    node["load"] = load_json(of_nodes[node["name"].get<std::string>()]);
  report["clients"] = busiest_clients(clients);
  report["events"] = newest_events(members);
}

}  // namespace ashlar::glusterd
