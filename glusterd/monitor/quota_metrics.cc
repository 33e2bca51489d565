// Turns the last survey of each volume into metrics.
#include "glusterd/monitor/quota_metrics.h"

#include <cstddef>
#include <optional>
#include <string>

#include "glusterd/state/state.h"

namespace ashlar::glusterd {

void add_quota_metrics(MetricsText& out, const std::vector<Survey>& surveys) {
  if (surveys.empty()) return;
  const auto add_limits = [&](const std::string& name, const char* help, auto value) {
    for (const bool is_objects : {false, true}) {
      out.family(name + (is_objects ? "_objects" : "_bytes"), "gauge", help);
      for (const Survey& survey : surveys) {
        const SoftLimits soft(survey.volume);
        for (const QuotaLimit& limit : survey.limits)
          if (limit.is_objects == is_objects && !survey.is_on_removed_directory(limit))
            out.sample(
                {{"volume", survey.volume.name},
                 {"kind", kind_name(account_of(limit))},
                 {"name", limit.name},
                 {"account", limit.account}},
                static_cast<double>(value(limit, soft.value(limit), survey.usage_of(limit))));
      }
    }
  };
  add_limits("ashlar_quota_used", "Usage of a directory, user or group that has a limit.",
             [](const QuotaLimit& limit, std::int64_t, const quota::Usage& usage) {
               return amount_for(limit, usage);
             });
  add_limits("ashlar_quota_soft_limit", "Usage beyond this is logged.",
             [](const QuotaLimit&, std::int64_t soft, const quota::Usage&) { return soft; });
  add_limits("ashlar_quota_hard_limit", "Usage beyond this is refused.",
             [](const QuotaLimit& limit, std::int64_t, const quota::Usage&) { return limit.hard; });
  out.family("ashlar_quota_exact", "gauge", "Whether all subvolumes report exact usage.");
  for (const Survey& survey : surveys)
    out.sample({{"volume", survey.volume.name}}, survey.caveats().empty());
  out.family("ashlar_quota_refusals_total", "counter",
             "Requests that a brick refused with EDQUOT.");
  for (const Survey& survey : surveys)
    for (std::size_t i = 0; i < survey.bricks.size(); ++i)
      if (const std::optional<BrickUsage>& brick = survey.bricks[i])
        out.sample({{"volume", survey.volume.name}, {"brick", brick_name(survey.volume.bricks[i])}},
                   static_cast<double>(brick->refusals));
}

}  // namespace ashlar::glusterd
