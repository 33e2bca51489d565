// Doctor checks of quota: usage that is uncertain, and limits that are reached.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "glusterd/doctor/checks.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

/// "9 of 10 objects", or "9.2MB of 10.0MB".
std::string quota_usage_text(const QuotaLimit& limit, std::int64_t used) {
  if (limit.is_objects) return fmt::format("{} of {} objects", used, limit.hard);
  constexpr std::string_view prefixes = "KMGTP";
  std::size_t index = 0;
  double unit = 1024;
  for (; index + 1 < prefixes.size() && static_cast<double>(limit.hard) >= 1024 * unit; ++index)
    unit *= 1024;
  return fmt::format("{0:.1f}{2}B of {1:.1f}{2}B", static_cast<double>(used) / unit,
                     static_cast<double>(limit.hard) / unit, prefixes[index]);
}

void check_quota_survey(const Survey& survey, Findings& findings) {
  const std::string& volume = survey.volume.name;
  for (const std::string& caveat : survey.caveats())
    findings.warning(
        coded("quota-uncertain"), fmt::format("volume {}: {}", volume, caveat),
        fmt::format("Start the bricks that are down, and wait for counts to end. After "
                    "a disk error, run 'gluster volume quota {} recount'",
                    volume));
  const SoftLimits soft(survey.volume);
  for (const QuotaLimit& limit : survey.limits) {
    const std::int64_t used = amount_for(limit, survey.usage_of(limit));
    if (used <= soft.value(limit) && used < limit.hard) continue;
    findings.warning(
        used >= limit.hard ? coded("quota-hard-limit") : coded("quota-soft-limit"),
        fmt::format("{} {} on volume {} {}: {}", kind_name(account_of(limit)), limit.name, volume,
                    used >= limit.hard ? "has reached its hard limit" : "is over its soft limit",
                    quota_usage_text(limit, used)),
        "Remove files, or raise the limit; see 'gluster volume quota help'");
  }
}

/// Suspends.
bool has_online_brick(Services& services, const std::string& name) {
  const VolumeRecord* record = services.cluster.state().find(name);
  if (record == nullptr) return false;
  const std::vector<Brick> bricks = services.bricks.reachable_bricks(record->volume);
  return std::ranges::any_of(
      bricks, [&](const Brick& brick) { return services.bricks.is_online(name, brick); });
}

}  // namespace

void check_quota(Services& services, Findings& all) {
  std::vector<std::string> names;
  for (const auto& [name, record] : services.cluster.state().volumes)
    if (record.volume.status == VolumeStatus::started &&
        is_enabled(record.volume, "features.quota"))
      names.push_back(name);
  if (names.empty()) return;
  const auto surveys =
      parallel(names, [&](const std::string& name) { return services.quotas.survey(name); });
  for (std::size_t i = 0; i < names.size(); ++i) {
    Findings findings = all.about(names[i]);
    if (surveys[i])
      check_quota_survey(*surveys[i], findings);
    else if (has_online_brick(services, names[i]))  // other checks report bricks that are down
      findings.problem(
          coded("quota-uncertain"),
          fmt::format("the usage of volume {} is unknown: {}", names[i], surveys[i].error().text),
          "Bricks enforce their last known limits until this is fixed");
  }
  if (std::ranges::all_of(surveys, [](const auto& survey) { return survey.has_value(); }))
    all.otherwise_good("quota", "usage is known, and below the soft limits");
}

}  // namespace ashlar::glusterd
