// Checks the usage of quotas, and presents it as metrics and in the console.
#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <set>
#include <string>
#include <vector>

#include "glusterd/commands/reporting.h"
#include "glusterd/quota/classic.h"
#include "glusterd/quota/quotas.h"
#include "glusterd/state/json_text.h"
#include "protocol/quota_keys.h"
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
void check_imported_limits(Services& services, const Survey& survey, Findings& findings) {
  const Volume& volume = survey.volume;
  const std::vector<Brick> bricks = services.bricks.local_bricks(volume);
  const std::string directory = services.cluster.directory() + "/vols/" + volume.name;
  for (QuotaWarning& lost :
       offload([&] { return lost_limit_warnings(volume, survey.limits, bricks, directory); }))
    findings.warning(coded("quota-limit-lost"), std::move(lost.text), std::move(lost.remedy));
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

void Quotas::check(Services& services, const NodeFacts& facts, Findings& all) {
  std::vector<std::string> names;
  for (const auto& [name, record] : services.cluster.state().volumes)
    if (record.volume.status == VolumeStatus::started &&
        is_enabled(record.volume, "features.quota") &&
        (!facts.is_for_pool_report || is_supervised(record.volume)))
      names.push_back(name);
  if (names.empty()) return;
  const auto surveys = parallel(names, [&](const std::string& name) { return survey(name); });
  for (std::size_t i = 0; i < names.size(); ++i) {
    Findings findings = all.about(names[i]);
    if (surveys[i]) check_imported_limits(services, *surveys[i], findings);
    if (surveys[i])
      check_quota_survey(*surveys[i], findings);
    else if (has_online_brick(services, names[i]))  // other checks report bricks that are down
      findings.problem(
          coded("quota-uncertain"),
          fmt::format("the usage of volume {} is unknown: {}", names[i], surveys[i].error().text),
          "Bricks enforce their last known limits until this is fixed");
  }
  if (std::ranges::all_of(surveys, [](const auto& one) { return one.has_value(); }))
    all.otherwise_good("quota", "usage is known, and below the soft limits");
}

void Quotas::collect(Services& services, NodeFacts& facts) {
  parallel(facts.bricks, [&](const BrickFacts& brick) {
    if (!has_option(services, brick, "features.quota")) return Void{};
    const VolumeRecord* record = services.cluster.state().find(brick.volume);
    if (record == nullptr) return Void{};
    const auto report = ask_brick(services, brick, msg::brick_operation,
                                  {{"action", "quota"},
                                   {"request", "report"},
                                   {"version", std::to_string(record->volume.quota_version)}});
    const auto number = [&](KeyName key) {
      return option_text::parse_int(text_in(*report, std::string(key.text)));
    };
    if (report && number(quota::count_permille))
      facts.walks.push_back(
          {brick.volume, "quota-count", static_cast<std::uint64_t>(*number(quota::count_permille)),
           static_cast<std::uint64_t>(number(quota::count_seconds_left).value_or(0))});
    return Void{};
  });
}

void Quotas::add_metrics(Services&, const NodeFacts&, MetricsText& out) const {
  if (latest_.empty()) return;
  const auto add_limits = [&](const std::string& name, const char* help, auto value) {
    for (const bool is_objects : {false, true}) {
      out.family(name + (is_objects ? "_objects" : "_bytes"), "gauge", help);
      for (const Survey& survey : std::views::values(latest_)) {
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
  for (const Survey& survey : std::views::values(latest_))
    out.sample({{"volume", survey.volume.name}}, survey.caveats().empty());
  out.family("ashlar_quota_refusals_total", "counter",
             "Requests that a brick refused with EDQUOT.");
  for (const Survey& survey : std::views::values(latest_))
    for (std::size_t i = 0; i < survey.bricks.size(); ++i)
      if (const std::optional<BrickUsage>& brick = survey.bricks[i])
        out.sample({{"volume", survey.volume.name}, {"brick", brick_name(survey.volume.bricks[i])}},
                   static_cast<double>(brick->refusals));
}

Outcome<Json> Quotas::volume_section(Services& services, const VolumeRecord& record) {
  std::set<std::pair<std::string, bool>> lists;
  for (const QuotaLimit& limit : *record.quota_limits)
    lists.emplace(kind_name(account_of(limit)), limit.is_objects);
  Json limits = Json::array();
  std::set<std::string> warnings;
  for (const auto& [kind, is_objects] : lists) {
    TRY(const Json listed, listed_by(services, cli_protocol::op::volume_quota_list,
                                     {{"volname", record.volume.name},
                                      {"kind", kind},
                                      {"objects", is_objects},
                                      {"names", Json::array()}}));
    for (const Json& row : list_in(listed, "rows")) {
      if (!row.contains("hard")) continue;  // removed meanwhile
      Json& limit = limits.emplace_back(with_members(row, {"name", "hard", "soft"}));
      limit["kind"] = kind;
      limit["unit"] = is_objects ? "objects" : "bytes";
      limit["used"] = is_objects ? Json(number_in(row, "files") + number_in(row, "directories"))
                                 : row.at("bytes");
    }
    for (const Json& warning : list_in(listed, "warnings"))
      warnings.insert(warning.get<std::string>());
  }
  return Json{{"is_enabled", is_enabled(record.volume, "features.quota")},
              {"limits", std::move(limits)},
              {"warnings", warnings}};
}

}  // namespace ashlar::glusterd
