// Handlers of volume qos. The bricks apply the rules; see docs/internals/quality-of-service.md.
#include <fmt/format.h>
#include <pwd.h>

#include <chrono>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "core/text/units.h"
#include "glusterd/qos/qos.h"
#include "glusterd/state/apply.h"
#include "glusterd/state/json_text.h"
#include "protocol/qos/rules.h"

namespace ashlar::glusterd {
namespace {

/// Returns the uid of a user that is given by name, and otherwise `user`. Suspends.
Outcome<std::string> qos_uid(const std::string& user) {
  if (user.find_first_not_of("-0123456789") == std::string::npos) return user;
  std::vector<char> text(std::size_t{1} << 16);
  passwd entry{}, *found = nullptr;
  offload([&] { ::getpwnam_r(user.c_str(), &entry, text.data(), text.size(), &found); });
  if (found == nullptr)
    return refuse(fmt::format("this server has no user named {}; give a number", user));
  return std::to_string(entry.pw_uid);
}

/// Converts user names, and values as `volume qos list` prints them, to the words of a rule. Leaves
/// the refusal of other words to qos::parse_rule. Suspends.
Outcome<std::vector<std::string>> qos_rule_words(const std::vector<std::string>& typed) {
  if (typed.size() % 2 != 0) return typed;
  std::vector<std::string> words;
  for (std::size_t i = 0; i < typed.size(); i += 2) {
    std::string key = typed[i], value = typed[i + 1];
    if ((key == "iops" || key == "bandwidth") && value == "-") continue;  // no limit
    if (key == "uid" || key == "user") {
      key = "uid";
      TRY(value, qos_uid(value));
    } else if (const auto rate = units::parse_rate(value); key == "bandwidth" && rate) {
      value = units::size_text(*rate);
    }
    words.insert(words.end(), {key, value});
  }
  if (words.size() == 2 && typed.size() > 2) words.insert(words.end(), {"weight", "1"});
  return words;
}

Outcome<nlohmann::json> change_qos(Services& services, const Fields& fields) {
  SetQosRule command;
  TRY(command.volume, fields.text("volname"));
  TRY(const std::vector<std::string> typed, fields.texts("words"));
  TRY(command.words, qos_rule_words(typed));
  TRY(command.is_removal, fields.boolean("is_removal"));
  TRY_VOID(services.cluster.commit(command));
  return nlohmann::json{{"message", "volume qos: success"}};
}

Outcome<nlohmann::json> list_qos(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("volname"));
  TRY(const VolumeRecord* record, services.cluster.state().get(name));
  TRY(const std::vector<qos::Rule> rules,
      or_refuse(qos::decode_rules(qos_rules_text(record->volume))));
  nlohmann::json list = nlohmann::json::array();
  for (const qos::Rule& rule : rules)
    list.push_back({{"who", rule.subject()},
                    {"weight", rule.weight},
                    {"iops", rule.iops},
                    {"bandwidth", rule.bytes_per_s}});
  return nlohmann::json{{"rules", std::move(list)}};
}

/// One row of the status, from two samples of a rule's counters.
nlohmann::json qos_usage(const nlohmann::json& before, const nlohmann::json& after,
                         double seconds) {
  const auto growth = [&](const char* name) {
    const std::uint64_t from = number_in(before, name), to = number_in(after, name);
    return static_cast<double>(to >= from ? to - from : to);  // a change of rules resets them
  };
  const double requests = growth("requests");
  return {{"iops", std::llround(requests / seconds)},
          {"bandwidth", std::llround(growth("bytes") / seconds)},
          {"delayed_percent", requests > 0 ? std::llround(100 * growth("delayed") / requests) : 0}};
}

/// Measures for a second. Suspends.
Outcome<nlohmann::json> qos_status(Services& services, const Fields& fields) {
  TRY(const Volume volume, volume_of(services, fields));
  if (volume.status != VolumeStatus::started)
    return refuse(fmt::format("Volume {} is not started.", volume.name));
  const auto sample = [&] {
    return services.bricks.ask(volume, volume.bricks, msg::brick_status, {{"what", "qos"}});
  };
  const std::vector<Result<nlohmann::json>> before = sample();
  this_fiber::sleep_for(std::chrono::seconds(1));
  const std::vector<Result<nlohmann::json>> after = sample();
  nlohmann::json rows = nlohmann::json::array(), silent = nlohmann::json::array();
  for (std::size_t i = 0; i < volume.bricks.size(); ++i) {
    const std::uint64_t from_us = before[i] ? number_in(*before[i], "time_us") : 0;
    const std::uint64_t to_us = after[i] ? number_in(*after[i], "time_us") : 0;
    if (from_us == 0 || to_us <= from_us) {
      silent.push_back(brick_name(volume.bricks[i]));
      continue;
    }
    const nlohmann::json earlier = object_in(*before[i], "rules"),
                         later = object_in(*after[i], "rules");
    for (const auto& rule : later.items()) {
      nlohmann::json row = qos_usage(object_in(earlier, rule.key()), rule.value(),
                                     static_cast<double>(to_us - from_us) / 1e6);
      row.update({{"brick", brick_name(volume.bricks[i])}, {"who", rule.key()}});
      rows.push_back(std::move(row));
    }
  }
  return nlohmann::json{{"rules", std::move(rows)}, {"silent_bricks", std::move(silent)}};
}

}  // namespace

OperationGroups Qos::operations() const {
  static constexpr Operation list[] = {
      {cli_protocol::op::volume_qos, change_qos, Access::change, true},
      {cli_protocol::op::volume_qos_list, list_qos, Access::inspect, false},
      {cli_protocol::op::volume_qos_status, qos_status, Access::inspect, false},
  };
  return {list};
}

}  // namespace ashlar::glusterd
