// Turns the reports of this node's self-heal daemons into metrics.
#include <cstddef>
#include <cstdint>
#include <optional>

#include "glusterd/commands/reporting.h"
#include "glusterd/heal/heal.h"
#include "glusterd/heal/progress.h"

namespace ashlar::glusterd {

void Heal::collect(Services& services, NodeFacts& facts) {
  for (const VolumeFacts& volume : facts.volumes)
    if (volume.is_self_heal_up.value_or(false)) facts.heals.push_back({volume.name, {}});
  parallel(facts.heals, [&](HealFacts& heal) {
    heal.sets = local_heal_progress(services.self_heal, heal.volume, collect_timeout);
    return Void{};
  });
}

void Heal::add_metrics(Services&, const NodeFacts& facts, MetricsText& out) const {
  if (facts.heals.empty()) return;
  const auto add = [&](const char* name, const char* help, std::uint64_t HealProgress::* field) {
    out.family(name, "gauge", help);
    for (const HealFacts& heal : facts.heals)
      for (std::size_t set = 0; set < heal.sets.size(); ++set)
        if (const std::optional<HealProgress>& progress = heal.sets[set])
          out.sample({{"volume", heal.volume}, {"set", std::to_string(set)}},
                     static_cast<double>((*progress).*field));
  };
  add("ashlar_heal_files_left", "Files and directories that need heal.", &HealProgress::files);
  add("ashlar_heal_bytes_left", "The size of the files that need heal.", &HealProgress::bytes);
  add("ashlar_heal_files_at_risk", "Files that cannot survive the loss of one more brick.",
      &HealProgress::at_risk);
  add("ashlar_heal_seconds_left", "The estimated time until heal ends; 0 if it is not known.",
      &HealProgress::seconds_left);
}

}  // namespace ashlar::glusterd
