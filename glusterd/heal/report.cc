// Turns the reports of this node's self-heal daemons into metrics.
#include <cstddef>
#include <cstdint>
#include <optional>

#include "glusterd/heal/heal.h"

namespace ashlar::glusterd {

void add_heal_metrics(MetricsText& out, const std::vector<HealFacts>& volumes) {
  if (volumes.empty()) return;
  const auto add = [&](const char* name, const char* help, std::uint64_t HealProgress::* field) {
    out.family(name, "gauge", help);
    for (const HealFacts& facts : volumes)
      for (std::size_t set = 0; set < facts.sets.size(); ++set)
        if (const std::optional<HealProgress>& progress = facts.sets[set])
          out.sample({{"volume", facts.volume}, {"set", std::to_string(set)}},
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
