// Computes rates from counters that may have restarted in between.
#include "glusterd/health/load.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

namespace ashlar::glusterd {
namespace {

constexpr double reading_gap_min_s = 0.9;
constexpr std::size_t clients_per_brick_max = 10;

BrickLoad load_between(const Traffic& before, const Traffic& after, double gap_s) {
  const auto rate = [gap_s](std::uint64_t from, std::uint64_t to) {
    return static_cast<double>(to < from ? to : to - from) / gap_s;
  };
  BrickLoad load;
  for (const auto& [name, kind] :
       {std::pair{"read", RequestKind::read}, std::pair{"write", RequestKind::write},
        std::pair{"other", RequestKind::sync}, std::pair{"other", RequestKind::metadata}}) {
    const RequestCounts &from = before.of(kind), &to = after.of(kind);
    load.kinds[name] += Load{.requests = rate(from.count, to.count),
                             .bytes = rate(from.bytes, to.bytes),
                             .seconds = rate(from.total_ns, to.total_ns) / 1e9};
  }
  std::vector<std::pair<std::string, Load>> clients;
  for (const auto& [name, to] : after.active) {
    const auto known = before.active.find(name);
    const ClientCounts from = known == before.active.end() ? ClientCounts{} : known->second;
    if (to.requests == from.requests) continue;
    clients.emplace_back(name, Load{.requests = rate(from.requests, to.requests),
                                    .bytes = rate(from.read_bytes + from.written_bytes,
                                                  to.read_bytes + to.written_bytes)});
  }
  std::ranges::sort(clients, std::greater{}, [](const auto& one) { return weight_of(one.second); });
  clients.resize(std::min(clients.size(), clients_per_brick_max));
  load.clients.insert(clients.begin(), clients.end());
  return load;
}

}  // namespace

nlohmann::json load_json(const LoadByKind& kinds) {
  nlohmann::json all = nlohmann::json::object();
  for (const auto& [kind, load] : kinds)
    all[kind] = {{"requests", load.requests}, {"bytes", load.bytes}, {"seconds", load.seconds}};
  return all;
}

const BrickLoad& LoadMeter::update(const Traffic& traffic) {
  if (earlier_) {
    const double gap_s = static_cast<double>(traffic.time_ns - earlier_->time_ns) / 1e9;
    if (gap_s < reading_gap_min_s) return load_;
    load_ = gap_s > gap_max_s_ ? BrickLoad{} : load_between(*earlier_, traffic, gap_s);
  }
  earlier_ = traffic;
  return load_;
}

}  // namespace ashlar::glusterd
