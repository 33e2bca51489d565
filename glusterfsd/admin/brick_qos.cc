// Converts the counters of protocol/server's rules to JSON.
#include "glusterfsd/admin/brick_qos.h"

#include <cstdint>
#include <nlohmann/json.hpp>
#include <sstream>
#include <string>
#include <utility>

#include "glusterfsd/admin/heal_index.h"
#include "protocol/qos/rules.h"

namespace ashlar {

Result<nlohmann::json> brick_qos_counters(Graph& graph, const nlohmann::json&) {
  TRY(const Dict counters, get_xattr(graph.top(), graph.inodes().root(), qos::counters.text));
  nlohmann::json rules = nlohmann::json::object();
  for (const auto& [subject, value] : counters) {
    std::istringstream in{std::string(counters.get_text(subject.text()).value_or(""))};
    std::uint64_t requests = 0, bytes = 0, delayed = 0;
    in >> requests >> bytes >> delayed;
    rules[std::string(subject.text())] = {
        {"requests", requests}, {"bytes", bytes}, {"delayed", delayed}};
  }
  return nlohmann::json{{"time_us", graph.lane().now().count() / 1000},
                        {"rules", std::move(rules)}};
}

}  // namespace ashlar
