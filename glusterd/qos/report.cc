// Collects the counters of the rules from this node's bricks, and turns them into metrics.
#include "glusterd/qos/qos.h"
#include "glusterd/state/apply.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {

void Qos::collect(Services& services, NodeFacts& facts) {
  const auto answers = parallel(facts.bricks, [&](const BrickFacts& brick) {
    const VolumeRecord* record = services.cluster.state().find(brick.volume);
    if (record == nullptr || qos_rules_text(record->volume).empty())
      return nlohmann::json::object();
    const auto status = ask_brick(services, brick, msg::brick_status, {{"what", "qos"}});
    return object_in(status.value_or(nlohmann::json()), "rules");
  });
  rules_.clear();
  for (std::size_t i = 0; i < answers.size(); ++i)
    for (const auto& rule : answers[i].items())
      rules_.push_back({.volume = facts.bricks[i].volume,
                        .brick = facts.bricks[i].name,
                        .who = rule.key(),
                        .requests = number_in(rule.value(), "requests"),
                        .bytes = number_in(rule.value(), "bytes"),
                        .delayed = number_in(rule.value(), "delayed")});
}

void Qos::add_metrics(Services&, const NodeFacts&, MetricsText& out) const {
  if (rules_.empty()) return;
  const auto add = [&](const char* name, const char* help, std::uint64_t QosFacts::* field) {
    out.family(name, "counter", help);
    for (const QosFacts& rule : rules_)
      out.sample({{"volume", rule.volume}, {"brick", rule.brick}, {"who", rule.who}},
                 static_cast<double>(rule.*field));
  };
  add("ashlar_qos_requests_total", "Reads and writes to which a rule applied.",
      &QosFacts::requests);
  add("ashlar_qos_bytes_total", "The bytes that they asked for.", &QosFacts::bytes);
  add("ashlar_qos_delayed_total", "Those that a limit delayed.", &QosFacts::delayed);
}

}  // namespace ashlar::glusterd
