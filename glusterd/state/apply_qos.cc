// State transitions of volume qos.
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "glusterd/state/apply.h"
#include "protocol/qos/rules.h"

namespace ashlar::glusterd {

std::string qos_rules_text(const Volume& volume) {
  const auto found = volume.options.find("qos.rules");
  return found == volume.options.end() ? "" : found->second;
}

Outcome<Change> apply_command(ClusterState& state, const SetQosRule& command) {
  constexpr std::size_t rules_max = 256;  // a brick compares each read and write with all of them
  TRY(VolumeRecord * record, get_mutable(state, command.volume));
  TRY(std::vector<qos::Rule> rules, or_refuse(qos::decode_rules(qos_rules_text(record->volume))));
  const Result<qos::Rule> rule = qos::parse_rule(command.words);
  if (!rule) return refuse(rule.error().detail);
  if (command.is_removal != (command.words.size() == 2))
    return refuse(command.is_removal ? "remove takes only the uid or the client"
                                     : "give at least one of weight, iops and bandwidth");
  const auto old = std::ranges::find(rules, rule->subject(), &qos::Rule::subject);
  if (command.is_removal && old == rules.end())
    return refuse(fmt::format("volume {0} has no rule for {1}; see 'gluster volume qos {0} list'",
                              command.volume, rule->subject()));
  if (command.is_removal)
    rules.erase(old);
  else if (old != rules.end())
    *old = *rule;
  else
    rules.push_back(*rule);
  if (rules.size() > rules_max)
    return refuse(fmt::format("a volume can have {} rules; remove one first", rules_max));
  if (rules.empty())
    drop_option(*record, "qos.rules");
  else
    set_option(*record, "qos.rules", qos::encode(rules));
  finish_change(*record);
  return Change{.volumes = {command.volume}};
}

}  // namespace ashlar::glusterd
