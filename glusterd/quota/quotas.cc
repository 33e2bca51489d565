// Collects the usage of all bricks, and tells each brick what the others hold.
#include "glusterd/quota/quotas.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <memory>
#include <span>
#include <utility>

#include "core/options.h"
#include "core/text/name_text.h"
#include "glusterd/quota/classic.h"
#include "glusterd/state/apply.h"
#include "glusterd/state/json_text.h"
#include "protocol/quota_keys.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

std::string field(KeyName key) { return std::string(key.text); }

Nanos exchange_interval(const Volume& volume) {
  const auto timeout = option_text::parse_seconds(effective_value(volume, "features.hard-timeout"));
  return std::chrono::milliseconds(timeout && timeout->count == 0 ? 100 : 1000);
}

Result<BrickUsage> brick_usage_of(const Json& answer) {
  const auto number = [&](KeyName key) {
    const std::string text = text_in(answer, field(key));
    std::uint64_t value = 0;
    std::from_chars(text.data(), text.data() + text.size(), value);
    return value;
  };
  TRY(quota::UsageTable usage, quota::decode_usage(text_in(answer, field(quota_keys::usage))));
  return BrickUsage{.usage = std::move(usage),
                    .state = text_in(answer, field(quota_keys::state)),
                    .unreadable = number(quota_keys::unreadable),
                    .refusals = number(quota_keys::refusals),
                    .digest = text_in(answer, field(quota_keys::digest)),
                    .report_id = text_in(answer, field(quota_keys::report_id))};
}

bool has_answered(const Result<Json>& answer) { return answer.has_value(); }

/// Reports the first brick that did not answer.
std::unexpected<CommandError> unanswered(const Volume& volume,
                                         const std::vector<Result<Json>>& answers) {
  const auto first = std::ranges::find_if_not(answers, has_answered);
  return refuse(
      fmt::format("brick {} failed: {}; see 'gluster volume status {}'",
                  brick_name(volume.bricks[static_cast<std::size_t>(first - answers.begin())]),
                  describe(first->error()), volume.name));
}

}  // namespace

// --- The periodic exchange ----------------------------------------------------------------------

bool Quotas::is_supervised(const Volume& volume) const {
  if (volume.status != VolumeStatus::started || !is_enabled(volume, "features.quota")) return false;
  const std::vector<Brick> reachable = bricks_.reachable_bricks(volume);
  return !reachable.empty() && bricks_.is_local(reachable.front());
}

void Quotas::supervise() {
  while (!is_closing_) {
    Nanos next = never;
    const auto& volumes = cluster_.state().volumes;
    std::erase_if(latest_, [&](const auto& one) {
      return !volumes.contains(one.first) || !is_supervised(volumes.at(one.first).volume);
    });
    std::erase_if(alerts_, [&](const auto& one) {
      return !volumes.contains(one.first) || !is_supervised(volumes.at(one.first).volume);
    });
    for (const auto& [name, record] : volumes) {
      if (!is_supervised(record.volume)) continue;
      Nanos& due = due_[name];
      if (due <= lane_.now()) {
        due = never;
        nursery_.spawn([this, volume = name] { run_due_exchange(volume); });
      }
      next = std::min(next, due);
    }
    await_wake(next);
  }
}

void Quotas::run_due_exchange(const std::string& volume) {
  const Nanos start = lane_.now();
  Nanos interval = std::chrono::seconds(1);
  if (Outcome<Survey> survey = take_survey(volume, {}, Caller::timer)) {
    distribute(*survey, Caller::timer);
    post_alerts(*survey);
    interval = exchange_interval(survey->volume);
    latest_.insert_or_assign(volume, *std::move(survey));
  } else {
    log_.debug("volume {}: no exchange of quota usage: {}", volume, survey.error().text);
    latest_.erase(volume);
  }
  due_[volume] = start + interval;
  wake();
}

/// Only the supervising node posts, so that a crossing is not reported once for each brick.
void Quotas::post_alerts(const Survey& survey) {
  const std::vector<QuotaLimit> due = alerts_[survey.volume.name].take_due(survey, lane_.now());
  if (due.empty()) return;
  std::vector<std::string> gfids;
  gfids.reserve(due.size());
  for (const QuotaLimit& limit : due) gfids.push_back(limit.account);
  // If no brick answers, the event has the path that the directory had when the limit was set.
  auto paths = resolve(survey.volume, gfids).value_or(std::map<std::string, std::string>());
  for (const QuotaLimit& limit : due) {
    const std::string& path = paths[limit.account];
    events_.post("QUOTA_CROSSED_SOFT_LIMIT", {{"Usage", usage_text(limit, survey.usage_of(limit))},
                                              {"volume", survey.volume.name},
                                              {"path", path.empty() ? limit.name : path}});
  }
}

void Quotas::close() {
  Component::close();
  nursery_.close();
}

Outcome<Survey> Quotas::survey(const std::string& volume, const quota::UsageTable& more_accounts) {
  TRY(Survey collected, take_survey(volume, more_accounts, Caller::command));
  distribute(collected, Caller::command);
  return collected;
}

Outcome<Void> Quotas::exchange(const std::string& volume) {
  TRY_VOID(survey(volume));
  return Void{};
}

Outcome<Void> Quotas::exchange_account(const Volume& before, const quota::Account& account) {
  TRY(VolumeRecord record, record_of(before.name));
  if (record.volume.version != before.version + 1) return exchange(before.name);
  Survey part{.volume = std::move(record.volume), .limits = {}, .bricks = {}};
  const std::string text = account.text();
  for (const QuotaLimit& limit : *record.quota_limits)
    if (limit.account == text) part.limits.push_back(limit);
  TRY(part, ask_for_usage(std::move(part), {}, Caller::command));
  if (!part.missing_sets.empty()) return exchange(before.name);
  quota::LimitTable limits = limit_table(part.volume, part.limits);
  limits.try_emplace(account);
  const Answers answers = ask(part.volume, Caller::command, [&](std::size_t i) -> Json {
    if (!part.bricks[i]) return nullptr;
    return {{field(quota_keys::request), "amend"},
            {field(quota_keys::revision), std::to_string(part.volume.version)},
            {field(quota_keys::limits), quota::encode(limits)},
            {field(quota_keys::elsewhere), quota::encode(part.elsewhere(i))}};
  });
  for (std::size_t i = 0; i < answers.size(); ++i)
    if (part.bricks[i] && !answers[i]) return exchange(before.name);
  return Void{};
}

Outcome<Survey> Quotas::take_survey(const std::string& volume, quota::UsageTable accounts,
                                    Caller caller) {
  TRY(VolumeRecord record, record_of(volume));
  Survey survey{.volume = std::move(record.volume), .limits = *record.quota_limits, .bricks = {}};
  TRY(survey, ask_for_usage(std::move(survey), accounts, caller));
  if (!move_to_successors(survey, caller)) return survey;
  return ask_for_usage({.volume = survey.volume, .limits = survey.limits, .bricks = {}},
                       std::move(accounts), caller);
}

Outcome<Survey> Quotas::ask_for_usage(Survey survey, quota::UsageTable accounts, Caller caller) {
  survey.bricks.assign(survey.volume.bricks.size(), std::nullopt);
  if (caller == Caller::timer) survey.bricks = ask_for_changes(survey);
  Json question;
  const Answers answers = ask(survey.volume, caller, [&](std::size_t i) -> Json {
    if (survey.bricks[i]) return nullptr;
    if (!question.is_null()) return question;
    for (const QuotaLimit& limit : survey.limits) accounts[account_of(limit)] = {};
    question = {{field(quota_keys::request), "report"},
                {field(quota_keys::accounts), quota::encode(accounts)}};
    question[field(caller == Caller::command ? quota_keys::wait : quota_keys::since)] = "yes";
    return question;
  });
  for (std::size_t i = 0; i < answers.size(); ++i) {
    if (!answers[i]) continue;
    TRY(survey.bricks[i], or_refuse(brick_usage_of(*answers[i])));
  }
  if (std::ranges::none_of(survey.bricks, [](const auto& brick) { return brick.has_value(); }))
    return unanswered(survey.volume, answers);
  survey.add_up();
  return survey;
}

/// Brings the reports of the previous periodic exchange up to date. The result is empty for each
/// brick that has to be asked for all accounts.
std::vector<std::optional<BrickUsage>> Quotas::ask_for_changes(const Survey& survey) {
  std::vector<std::optional<BrickUsage>> reports(survey.volume.bricks.size());
  const auto previous = latest_.find(survey.volume.name);
  if (previous == latest_.end() || previous->second.volume.bricks != survey.volume.bricks ||
      previous->second.limits != survey.limits)
    return reports;
  std::vector<std::optional<BrickUsage>> earlier = previous->second.bricks;
  const Answers answers = ask(survey.volume, Caller::timer, [&](std::size_t i) -> Json {
    if (!earlier[i] || earlier[i]->report_id.empty()) return nullptr;
    return {{field(quota_keys::request), "report"},
            {field(quota_keys::since), earlier[i]->report_id}};
  });
  for (std::size_t i = 0; i < answers.size(); ++i) {
    if (!answers[i]) continue;
    Result<BrickUsage> changes = brick_usage_of(*answers[i]);
    if (!changes || changes->report_id.empty()) continue;
    changes->usage.merge(earlier[i]->usage);  // adds the accounts that have not changed
    reports[i] = *std::move(changes);
  }
  return reports;
}

void Quotas::distribute(const Survey& survey, Caller caller) {
  const std::string limits = quota::encode(limit_table(survey.volume, survey.limits));
  const std::string missing = fmt::format("{}", fmt::join(survey.missing_sets, " "));
  // A brick that misses an update gets the next one.
  ask(survey.volume, caller, [&](std::size_t i) -> Json {
    const std::optional<BrickUsage>& brick = survey.bricks[i];
    if (!brick) return nullptr;
    const std::string elsewhere = quota::encode(survey.elsewhere(i));
    const std::string digest =
        std::to_string(std::hash<std::string>()(limits + elsewhere + missing));
    if (digest == brick->digest) return nullptr;
    return {{field(quota_keys::request), "update"},
            {field(quota_keys::revision), std::to_string(survey.volume.version)},
            {field(quota_keys::digest), digest},
            {field(quota_keys::limits), limits},
            {field(quota_keys::elsewhere), elsewhere},
            {field(quota_keys::missing), missing}};
  });
}

// --- Commands -----------------------------------------------------------------------------------

Outcome<VolumeRecord> Quotas::record_of(const std::string& volume) {
  TRY(const VolumeRecord* current, cluster_.state().get(volume));
  VolumeRecord record = *current;
  if (record.volume.status != VolumeStatus::started)
    return refuse("Volume is stopped, start volume before executing quota command.");
  TRY_VOID(check_quota_is_enabled(record.volume));
  if (record.has_quota_limits) return record;
  TRY(record.quota_limits, read_classic_limits(record.volume));
  // The limits apply even while the pool cannot commit them. The next call tries again.
  const SetQuotaLimits command{.volume = volume,
                               .quota_version = record.volume.quota_version,
                               .limits = *record.quota_limits,
                               .is_import = true};
  if (pool_.has_majority() && cluster_.commit(command))
    log_.info("volume {}: imported {} quota limits of GlusterFS", volume, command.limits.size());
  return record;
}

/// GlusterFS lists the directories in quota.conf, and keeps their limits in xattrs.
Outcome<std::vector<QuotaLimit>> Quotas::read_classic_limits(const Volume& volume) {
  const std::string directory = cluster_.directory() + "/vols/" + volume.name;
  TRY(const std::vector<QuotaLimit> listed,
      or_refuse(offload([&] { return read_quota_conf(directory); })));
  std::set<std::string> gfids;  // a directory is listed once for each of its limits
  for (const QuotaLimit& limit : listed) gfids.insert(limit.account);
  const Answers answers = ask(volume, Caller::command, [&](std::size_t) -> Json {
    return {{"request", "xattrs"},
            {"names", gfids},
            {"xattrs", Json::array({limit_xattr(volume, false), limit_xattr(volume, true)})}};
  });
  TRY(auto paths, resolve(volume, {gfids.begin(), gfids.end()}));
  std::vector<QuotaLimit> limits;
  for (QuotaLimit limit : listed) {
    for (const Result<Json>& answer : answers) {
      if (!answer || limit.hard != 0) continue;
      const std::vector<Json> numbers =
          list_in(object_in(*answer, limit.account), limit_xattr(volume, limit.is_objects));
      if (numbers.size() != 2) continue;
      limit.hard = numbers[0].get<std::int64_t>();
      limit.soft_percent = numbers[1].get<std::int64_t>();
    }
    limit.name = paths[limit.account];
    if (limit.hard > 0)
      limits.push_back(std::move(limit));
    else if (!limit.name.empty() && !std::ranges::all_of(answers, has_answered))
      return unanswered(volume, answers);  // the missing brick may have the limit
    else if (!limit.name.empty())
      log_.warning("volume {}: no brick has the value of a quota limit of {}; see 'gluster doctor'",
                   volume.name, name_text::for_terminal(limit.name));
  }
  return limits;
}

Outcome<std::vector<std::string>> Quotas::recount(const Volume& volume) {
  const Answers answers = ask(volume, Caller::command, [](std::size_t) -> Json {
    return {{field(quota_keys::request), "recount"}};
  });
  for (const std::span<const Brick> set : brick_sets(volume)) {
    const auto first = static_cast<std::size_t>(set.data() - volume.bricks.data());
    if (std::ranges::none_of(std::span(answers).subspan(first, set.size()), has_answered))
      return unanswered(volume, answers);
  }
  std::vector<std::string> warnings;
  for (std::size_t i = 0; i < answers.size(); ++i)
    if (!answers[i])
      warnings.push_back(
          fmt::format("brick {} is not counted: {}; repeat the command when it is up",
                      brick_name(volume.bricks[i]), describe(answers[i].error())));
  return warnings;
}

Outcome<std::map<std::string, std::string>> Quotas::resolve(const Volume& volume,
                                                            const std::vector<std::string>& names) {
  const Answers answers = ask(volume, Caller::command, [&](std::size_t) -> Json {
    return {{"request", "resolve"}, {"names", names}};
  });
  if (std::ranges::none_of(answers, has_answered)) return unanswered(volume, answers);
  // A brick that waits for heal may be out of date, so the most frequent answer counts.
  std::map<std::string, std::map<std::string, int>> votes;
  for (const Result<Json>& answer : answers) {
    if (!answer) continue;
    for (const auto& one : answer->items()) ++votes[one.key()][text_in(*answer, one.key())];
  }
  std::map<std::string, std::string> resolved;
  for (const auto& [name, counts] : votes)
    resolved[name] =
        std::ranges::max_element(counts, {}, [](const auto& one) { return one.second; })->first;
  return resolved;
}

// --- Requests to bricks -------------------------------------------------------------------------

Quotas::Answers Quotas::ask(const Volume& volume, Caller caller,
                            const std::function<Json(std::size_t)>& question) {
  struct Shared {
    Volume volume;
    Answers answers;
    std::set<std::size_t> pending;
    Condition answered;
  };
  const auto shared = std::make_shared<Shared>();
  shared->volume = volume;
  shared->answers.assign(volume.bricks.size(), fail(Errno::timedout, "glusterd"));
  for (std::size_t i = 0; i < volume.bricks.size() && !nursery_.is_closing(); ++i) {
    Json request = question(i);
    if (request.is_null() || late_.contains(brick_name(volume.bricks[i]))) continue;
    request["action"] = "quota";
    request[field(quota_keys::version)] = std::to_string(volume.quota_version);
    shared->pending.insert(i);
    nursery_.spawn([this, shared, i, sent = std::move(request)] {
      const Brick& brick = shared->volume.bricks[i];
      shared->answers[i] = bricks_.ask(shared->volume, {brick}, msg::brick_operation, sent).front();
      late_.erase(brick_name(brick));
      shared->pending.erase(i);
      shared->answered.notify_all();
    });
  }
  const Nanos timeout = std::chrono::seconds(caller == Caller::command ? 10 : 2);
  shared->answered.wait_until([&] { return shared->pending.empty(); }, lane_.now() + timeout);
  for (const std::size_t i : shared->pending) late_.insert(brick_name(volume.bricks[i]));
  return shared->answers;
}

}  // namespace ashlar::glusterd
