// Handlers of volume quota and volume inode-quota.
#include <fmt/format.h>
#include <grp.h>
#include <pwd.h>

#include <algorithm>
#include <cstring>
#include <map>
#include <optional>
#include <vector>

#include "glusterd/quota/quotas.h"
#include "glusterd/state/apply.h"
#include "volfiles/option_input.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

using quota::Account;

/// A directory, user or group that a command names.
struct QuotaTarget {
  std::string name;
  std::optional<Account> account;
  Errno error = Errno::noent;  ///< Why there is no account.
};

/// Finds a user or group by its number or its name. Blocks.
std::optional<Account> find_owner(const std::string& kind, const std::string& name) {
  if (const auto numbered = Account::parse(kind + ":" + name)) return numbered;
  std::vector<char> text(std::size_t{1} << 20);  // a group lists all its members
  if (kind == "user") {
    passwd entry{}, *found = nullptr;
    ::getpwnam_r(name.c_str(), &entry, text.data(), text.size(), &found);
    return found != nullptr ? std::optional(Account::user(entry.pw_uid)) : std::nullopt;
  }
  group entry{}, *found = nullptr;
  ::getgrnam_r(name.c_str(), &entry, text.data(), text.size(), &found);
  return found != nullptr ? std::optional(Account::group(entry.gr_gid)) : std::nullopt;
}

Outcome<std::vector<QuotaTarget>> named_targets(Services& services, const Volume& volume,
                                                const Fields& fields) {
  TRY(const std::string kind, fields.text("kind"));
  TRY(const std::vector<std::string> names, fields.texts("names"));
  std::vector<QuotaTarget> targets;
  if (kind == "user" || kind == "group") {
    for (const std::string& name : names) {
      targets.push_back({name, offload([&] { return find_owner(kind, name); })});
      if (!targets.back().account)
        return refuse(fmt::format("this server has no {} named {}; give its number", kind, name));
    }
    return targets;
  }
  const auto is_absolute = [](const std::string& name) { return name.starts_with('/'); };
  if (kind != "directory" || !std::ranges::all_of(names, is_absolute))
    return refuse("a limit is for a user, a group, or a directory given by its absolute path");
  TRY(auto gfids, services.feature<Quotas>().resolve(volume, names));
  for (const std::string& name : names) {
    const std::optional<Account> account = Account::parse(gfids[name]);
    const bool is_file = account && account->gfid.is_null();
    targets.push_back(
        {name, is_file ? std::nullopt : account, is_file ? Errno::notdir : Errno::noent});
  }
  return targets;
}

/// Everything that has a limit of this kind. Directories have their current paths; removed ones
/// have no account.
Outcome<std::vector<QuotaTarget>> limited_targets(Services& services, const Volume& volume,
                                                  const std::vector<QuotaLimit>& limits) {
  std::vector<std::string> gfids;
  for (const QuotaLimit& limit : limits)
    if (account_of(limit).kind == Account::Kind::directory) gfids.push_back(limit.account);
  TRY(auto paths, services.feature<Quotas>().resolve(volume, gfids));
  std::vector<QuotaTarget> targets;
  for (const QuotaLimit& limit : limits) {
    const Account account = account_of(limit);
    const std::string name =
        account.kind == Account::Kind::directory ? paths[limit.account] : limit.name;
    targets.push_back({name, name.empty() ? std::nullopt : std::optional(account)});
  }
  return targets;
}

const QuotaLimit* find_limit(const std::vector<QuotaLimit>& limits, const Account& account,
                             bool is_objects) {
  const std::string text = account.text();
  const auto found = std::ranges::find_if(limits, [&](const QuotaLimit& limit) {
    return limit.account == text && limit.is_objects == is_objects;
  });
  return found == limits.end() ? nullptr : &*found;
}

Outcome<Void> commit_limits(Services& services, const Volume& volume,
                            std::vector<QuotaLimit> limits) {
  TRY_VOID(services.cluster.commit(SetQuotaLimits{
      .volume = volume.name, .quota_version = volume.quota_version, .limits = std::move(limits)}));
  return Void{};
}

// --- Changes ------------------------------------------------------------------------------------

Outcome<Void> enable_quota(Services& services, const std::string& name) {
  TRY(const VolumeRecord* record, services.cluster.state().get(name));
  if (record->volume.status != VolumeStatus::started)
    return refuse("Volume is stopped, start volume before executing quota command.");
  if (is_enabled(record->volume, "features.quota")) return refuse("Quota is already enabled");
  if (!is_enabled(record->volume, "storage.gfid2path"))
    return refuse(fmt::format(
        "quota needs storage.gfid2path; run 'gluster volume set {} storage.gfid2path on'", name));
  TRY_VOID(services.cluster.commit(SwitchQuota{.volume = name, .is_on = true}));
  return Void{};
}

/// Sets a limit, or removes it if `hard` is 0. Without a percentage, it keeps the present one.
/// Returns the account of the limit.
Outcome<Account> set_limit(Services& services, const VolumeRecord& record, const Fields& fields) {
  QuotaLimit limit;
  TRY(limit.is_objects, fields.boolean("objects"));
  TRY(limit.hard, fields.number("hard"));
  TRY(limit.soft_percent, fields.number("soft_percent"));
  TRY(const std::vector<QuotaTarget> targets, named_targets(services, record.volume, fields));
  if (targets.size() != 1 || limit.hard < 0 || limit.soft_percent < -1 || limit.soft_percent > 100)
    return refuse("a limit needs one name, a positive value and a percentage from 0 to 100");
  const auto& [name, account, error] = targets.front();
  if (!account)
    return std::unexpected(CommandError{
        .text = fmt::format("Failed to get trusted.gfid attribute on path {}. Reason : {}", name,
                            std::strerror(static_cast<int>(error))),
        .op_ret = -ENOENT});
  const QuotaLimit* const present = find_limit(record.quota_limits, *account, limit.is_objects);
  if (limit.soft_percent == -1 && present != nullptr) limit.soft_percent = present->soft_percent;
  if (limit.hard == 0 && present == nullptr)
    return refuse(account->kind != Account::Kind::directory
                      ? fmt::format("{} {} has no such limit", kind_name(*account), name)
                      : fmt::format("removexattr failed on /var/run/gluster/{}_quota_limit{}. "
                                    "Reason : No data available",
                                    record.volume.name, name));
  limit.account = account->text();
  limit.name = name;
  TRY_VOID(commit_limits(services, record.volume, {limit}));
  return *account;
}

/// Also drops the limits of removed directories, which is safe once all bricks have answered. With
/// the recycle bin on, the directories may come back.
Outcome<Void> recount_bricks(Services& services, const VolumeRecord& record,
                             std::vector<std::string>& warnings) {
  TRY(warnings, services.feature<Quotas>().recount(record.volume));
  if (!warnings.empty() || keeps_deletions(record.volume)) return Void{};
  TRY(const auto targets, limited_targets(services, record.volume, record.quota_limits));
  std::vector<QuotaLimit> removed;
  for (std::size_t i = 0; i < targets.size(); ++i)
    if (!targets[i].account) removed.emplace_back((*record.quota_limits)[i]).hard = 0;
  return removed.empty() ? Void{} : commit_limits(services, record.volume, std::move(removed));
}

Outcome<Void> change_enabled_quota(Services& services, const std::string& name,
                                   const std::string& action, const Fields& fields,
                                   std::vector<std::string>& warnings) {
  TRY(const VolumeRecord record, services.feature<Quotas>().record_of(name));
  if (action == "recount") return recount_bricks(services, record, warnings);
  if (action != "alert-time" && action != "soft-timeout" && action != "hard-timeout" &&
      action != "default-soft-limit")
    return refuse(fmt::format("Invalid quota option : {}", action));
  TRY(const std::string value, fields.text("value"));
  TRY(const OptionSetting setting, or_refuse(respell_setting("features." + action, value)));
  TRY_VOID(services.cluster.commit(
      SetOptions{.volume = name, .options = {{setting.key, setting.value}}}));
  return Void{};
}

/// Unlike in GlusterFS, `disable` also works on a stopped volume.
Outcome<Json> change_quota(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("volname"));
  TRY(const std::string action, fields.text("action"));
  if (action == "disable") {
    TRY_VOID(services.cluster.commit(SwitchQuota{.volume = name, .is_on = false}));
    return Json::object();
  }
  std::vector<std::string> warnings;
  Quotas& quotas = services.feature<Quotas>();
  Outcome<Void> sent;
  if (action == "limit") {
    TRY(const VolumeRecord record, quotas.record_of(name));
    TRY(const Account account, set_limit(services, record, fields));
    sent = quotas.exchange_account(record.volume, account);
  } else {
    TRY_VOID(action == "enable" ? enable_quota(services, name)
                                : change_enabled_quota(services, name, action, fields, warnings));
    sent = quotas.exchange(name);
  }
  if (!sent)
    warnings.push_back("the change takes effect when the bricks answer: " + sent.error().text);
  return warnings.empty() ? Json::object() : Json{{"warnings", warnings}};
}

/// `quota enable` includes object limits. Only a volume from an old GlusterFS can lack the option.
Outcome<Json> enable_inode_quota(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("volname"));
  TRY(const VolumeRecord record, services.feature<Quotas>().record_of(name));
  if (is_enabled(record.volume, "features.inode-quota"))
    return refuse("Inode Quota is already enabled");
  TRY_VOID(services.cluster.commit(SwitchQuota{.volume = name, .is_on = true}));
  return Json::object();
}

// --- Lists --------------------------------------------------------------------------------------

Outcome<std::vector<QuotaTarget>> listed_targets(Services& services, const VolumeRecord& record,
                                                 const Fields& fields, bool is_objects) {
  TRY(const std::vector<std::string> names, fields.texts("names"));
  if (!names.empty()) return named_targets(services, record.volume, fields);
  TRY(const std::string kind, fields.text("kind"));
  std::vector<QuotaLimit> limits = *record.quota_limits;
  std::erase_if(limits, [&](const QuotaLimit& limit) {
    return limit.is_objects != is_objects || kind != kind_name(account_of(limit));
  });
  TRY(std::vector<QuotaTarget> targets, limited_targets(services, record.volume, limits));
  std::erase_if(targets, [](const QuotaTarget& target) { return !target.account; });
  return targets;
}

Outcome<Json> list_quota(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("volname"));
  TRY(const bool is_objects, fields.boolean("objects"));
  TRY_VOID(services.feature<Quotas>().follow_restores(name));
  TRY(const VolumeRecord record, services.feature<Quotas>().record_of(name));
  TRY(const auto targets, listed_targets(services, record, fields, is_objects));
  quota::UsageTable accounts;
  for (const QuotaTarget& target : targets)
    if (target.account) accounts[*target.account] = {};
  TRY(const Survey survey, services.feature<Quotas>().survey(name, accounts));
  const SoftLimits soft(survey.volume);
  Json rows = Json::array();
  for (const auto& [label, account, error] : targets) {
    Json& row = rows.emplace_back(Json{{"name", label}});
    if (!account) {
      row["error"] = std::strerror(static_cast<int>(error));
      continue;
    }
    const quota::Usage usage = quota::usage_in(survey.totals, *account);
    row.update(Json{{"id", account->id},
                    {"bytes", usage.bytes},
                    {"files", usage.files},
                    {"directories", usage.directories}});
    if (const QuotaLimit* limit = find_limit(survey.limits, *account, is_objects))
      row.update(Json{{"hard", limit->hard},
                      {"soft", soft.value(*limit)},
                      {"soft_percent", soft.percent(*limit)}});
  }
  return Json{{"rows", std::move(rows)}, {"warnings", survey.caveats()}};
}

}  // namespace

OperationGroups Quotas::operations() const {
  static constexpr Operation list[] = {
      {cli_protocol::op::volume_quota, change_quota, Access::change, true},
      {cli_protocol::op::volume_inode_quota, enable_inode_quota, Access::change, true},
      {cli_protocol::op::volume_quota_list, list_quota, Access::inspect, false},
  };
  return {list};
}

}  // namespace ashlar::glusterd
