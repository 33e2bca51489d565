// Computes when versions, markers and uploads are due.
#include "xlators/protocol/s3/lifecycle/rules.h"

#include <algorithm>

#include "core/text/units.h"
#include "xlators/protocol/s3/text/dates.h"

namespace ashlar::s3 {
namespace {

using DueTime = std::optional<std::int64_t>;

/// due_time  returns what one rule says
template <class Function>
std::optional<Expiry> earliest_expiry(const std::vector<LifecycleRule>& rules,
                                      const RuleSubject& subject, const Function& due_time) {
  std::optional<Expiry> earliest;
  for (const LifecycleRule& rule : rules) {
    const DueTime due_s = rule.filter.matches(subject) ? due_time(rule) : std::nullopt;
    if (due_s && (!earliest || *due_s < earliest->due_s)) earliest = Expiry{*due_s, rule.id};
  }
  return earliest;
}

DueTime after_days(std::int64_t start_s, const std::optional<std::int64_t>& days, RuleDay day) {
  return days ? DueTime(day.due_s(start_s, *days)) : std::nullopt;
}

}  // namespace

// The start has lost its fraction of a second, so it counts as the end of its second.
std::int64_t RuleDay::due_s(std::int64_t start_s, std::int64_t days) const {
  start_s = std::clamp<std::int64_t>(start_s, 0, end_of_9999_s);
  if (shortened_s != 0) return start_s + 1 + days * shortened_s;
  return (start_s / units::day_s + 1 + days) * units::day_s;
}

bool RuleFilter::matches(const RuleSubject& subject) const {
  using std::ranges::all_of;
  const auto has_tag = [&](const Field& tag) { return subject.tags->find(tag.name) == tag.value; };
  return all_of(prefixes, [&](const std::string& one) { return subject.key.starts_with(one); }) &&
         all_of(greater_than, [&](std::uint64_t bound) { return subject.size > bound; }) &&
         all_of(less_than, [&](std::uint64_t bound) { return subject.size < bound; }) &&
         (subject.tags == nullptr || all_of(tags, has_tag));
}

std::optional<Expiry> Lifecycle::of_current(const RuleSubject& version, std::int64_t changed_s,
                                            RuleDay day) const {
  return earliest_expiry(rules, version, [&](const LifecycleRule& rule) {
    return rule.date_s ? rule.date_s : after_days(changed_s, rule.days, day);
  });
}

std::optional<Expiry> Lifecycle::of_all_versions(const RuleSubject& current, std::int64_t changed_s,
                                                 RuleDay day) const {
  return earliest_expiry(rules, current, [&](const LifecycleRule& rule) {
    return rule.expires_all_versions ? after_days(changed_s, rule.days, day) : std::nullopt;
  });
}

std::optional<Expiry> Lifecycle::of_old(const RuleSubject& version, std::int64_t since_s,
                                        std::size_t newer_count, RuleDay day) const {
  return earliest_expiry(rules, version, [&](const LifecycleRule& rule) -> DueTime {
    if (std::cmp_less(newer_count, rule.old_versions_kept)) return {};
    return after_days(since_s, rule.old_days, day);
  });
}

std::optional<Expiry> Lifecycle::of_marker(std::string_view key, std::int64_t created_s,
                                           bool is_latest, bool has_versions, RuleDay day) const {
  return earliest_expiry(rules, {.key = key}, [&](const LifecycleRule& rule) -> DueTime {
    if (!rule.filter.tests_only_key()) return {};  // a marker has neither tags nor a size
    if (!has_versions && rule.expires_markers) return created_s;
    const DueTime as_old = is_latest ? std::nullopt : after_days(created_s, rule.old_days, day);
    const DueTime as_last = has_versions ? std::nullopt : after_days(created_s, rule.days, day);
    return as_old && as_last ? std::min(as_old, as_last) : as_old ? as_old : as_last;
  });
}

std::optional<Expiry> Lifecycle::of_upload(std::string_view key, std::int64_t initiated_s,
                                           RuleDay day) const {
  return earliest_expiry(rules, {.key = key}, [&](const LifecycleRule& rule) {
    return after_days(initiated_s, rule.upload_days, day);
  });
}

std::vector<std::string> Lifecycle::prefixes_to_walk() const {
  std::vector<std::string> all, outermost;
  for (const LifecycleRule& rule : rules) {
    if (!rule.days && !rule.date_s && !rule.expires_markers && !rule.old_days) continue;
    const std::vector<std::string>& prefixes = rule.filter.prefixes;
    all.push_back(prefixes.empty() ? "" : std::ranges::max(prefixes));
  }
  std::ranges::sort(all);
  for (std::string& prefix : all)
    if (outermost.empty() || !prefix.starts_with(outermost.back()))
      outermost.push_back(std::move(prefix));
  return outermost;
}

}  // namespace ashlar::s3
