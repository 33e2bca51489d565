// Collects the counters of the rules from this node's bricks, and turns them into metrics.
#include <utility>

#include "glusterd/qos/qos.h"
#include "glusterd/services/bricks.h"
#include "glusterd/state/apply.h"
#include "glusterd/state/json_text.h"
#include "glusterd/store/cluster.h"

namespace ashlar::glusterd {

std::vector<QosFacts> collect_qos_facts(const Cluster& cluster, Bricks& bricks, Nanos wait) {
  std::vector<std::pair<std::string, Brick>> asked;
  for (const auto& [name, record] : cluster.state().volumes)
    if (!qos_rules_text(record.volume).empty())
      for (const Brick& brick : bricks.local_bricks(record.volume)) asked.emplace_back(name, brick);
  const auto answers = parallel(asked, [&](const std::pair<std::string, Brick>& one) {
    BrickProcess* process = bricks.find(one.first, one.second);
    if (process == nullptr) return nlohmann::json::object();
    return object_in(
        process->ask(msg::brick_status, {{"what", "qos"}}, wait).value_or(nlohmann::json()),
        "rules");
  });
  std::vector<QosFacts> facts;
  for (std::size_t i = 0; i < asked.size(); ++i)
    for (const auto& rule : answers[i].items())
      facts.push_back({.volume = asked[i].first,
                       .brick = brick_name(asked[i].second),
                       .who = rule.key(),
                       .requests = number_in(rule.value(), "requests"),
                       .bytes = number_in(rule.value(), "bytes"),
                       .delayed = number_in(rule.value(), "delayed")});
  return facts;
}

void add_qos_metrics(MetricsText& out, const std::vector<QosFacts>& rules) {
  if (rules.empty()) return;
  const auto add = [&](const char* name, const char* help, std::uint64_t QosFacts::* field) {
    out.family(name, "counter", help);
    for (const QosFacts& rule : rules)
      out.sample({{"volume", rule.volume}, {"brick", rule.brick}, {"who", rule.who}},
                 static_cast<double>(rule.*field));
  };
  add("ashlar_qos_requests_total", "Reads and writes to which a rule applied.",
      &QosFacts::requests);
  add("ashlar_qos_bytes_total", "The bytes that they asked for.", &QosFacts::bytes);
  add("ashlar_qos_delayed_total", "Those that a limit delayed.", &QosFacts::delayed);
}

}  // namespace ashlar::glusterd
