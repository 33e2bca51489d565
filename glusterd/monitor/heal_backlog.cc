// Reduces a self-heal daemon's reply to `heal info` to two counts.
#include "glusterd/monitor/heal_backlog.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <string>

#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {

bool is_worth_inspecting(const Volume& volume, const NodeFacts& facts) {
  constexpr std::uint64_t inspected_max = 2000;
  std::uint64_t pending = 0;
  bool has_brick = false;
  for (const BrickFacts& one : facts.bricks) {
    if (one.volume != volume.name || !one.disk) continue;
    has_brick = true;
    pending += one.disk->heals_pending;
  }
  // No index lists an empty brick of a dispersed set, or a deleted file that lacks a copy.
  const bool may_need_heal = pending > 0 || (has_brick && volume.status == VolumeStatus::started);
  return is_self_heal_compatible(volume) && may_need_heal && pending <= inspected_max;
}

std::optional<HealBacklog> inspect_backlog(SelfHeal& self_heal, const Volume& volume) {
  const Result<nlohmann::json> answer = self_heal.ask(
      volume.name, msg::xlator_op,
      {{"action", "heal"}, {"op", static_cast<int>(HealOp::info)}, {"list", "split-brain"}},
      std::chrono::seconds(10));
  if (!answer) return std::nullopt;
  HealBacklog backlog;
  std::set<std::string> split;
  for (const nlohmann::json& group : list_in(*answer, "groups")) {
    std::uint64_t longest = 0;  // the bricks of a set mostly list the same files
    for (const nlohmann::json& brick : group) {
      const nlohmann::json counts = object_in(brick, "counts");
      longest = std::max(longest, number_in(counts, "heal") + number_in(counts, "split-brain") +
                                      number_in(counts, "possibly-healing"));
      for (const nlohmann::json& entry : list_in(brick, "entries"))
        if (text_in(entry, "state") == "split-brain") split.insert(text_in(entry, "gfid"));
    }
    backlog.files += longest;
  }
  backlog.split_brains = split.size();
  return backlog;
}

}  // namespace ashlar::glusterd
