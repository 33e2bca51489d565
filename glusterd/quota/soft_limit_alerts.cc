// Compares each survey with the soft limits, and remembers what has been reported.
#include "glusterd/quota/soft_limit_alerts.h"

#include <fmt/format.h>

#include <chrono>

#include "core/options.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {

std::vector<QuotaLimit> SoftLimitAlerts::take_due(const Survey& survey, Nanos now) {
  const SoftLimits soft(survey.volume);
  const std::chrono::seconds alert_time(
      option_text::parse_seconds(effective_value(survey.volume, "features.alert-time"))
          .value_or(Seconds{86400})
          .count);
  // Usage that seems to have dropped because a brick is down or counting has not really dropped.
  const bool is_certain = survey.caveats().empty();
  std::vector<QuotaLimit> due;
  auto earlier = std::exchange(alerts_, {});
  for (const QuotaLimit& limit : survey.limits) {
    if (account_of(limit).kind != quota::Account::Kind::directory) continue;
    const std::int64_t used = amount_for(limit, survey.usage_of(limit));
    const std::pair key(limit.account, limit.is_objects);
    const auto last = earlier.find(key);
    const bool is_over = used > soft.value(limit), was_over = last != earlier.end();
    if (is_over &&
        (!was_over || (used > last->second.used && now - last->second.time >= alert_time))) {
      due.push_back(limit);
      alerts_[key] = {now, used};
    } else if (was_over && (is_over || !is_certain)) {
      alerts_[key] = last->second;
    }
  }
  return due;
}

std::string usage_text(const QuotaLimit& limit, const quota::Usage& usage) {
  return limit.is_objects ? fmt::format("{} objects", usage.objects())
                          : quota::size_text(usage.bytes);
}

}  // namespace ashlar::glusterd
