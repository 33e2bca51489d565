// Decides whether a change fits within the limits, and what statfs reports.
#include "xlators/features/accounting/enforcer.h"

#include <algorithm>
#include <utility>

namespace ashlar::quota {
namespace {

/// How far a brick goes beyond a limit to follow another brick of its set. Bricks see concurrent
/// changes in different orders, so they differ by a little. A brick that differs by more has
/// outdated figures, for example because its glusterd is down.
constexpr Usage accepted_margin = {.bytes = std::int64_t{64} << 20, .files = 1024};

}  // namespace

void Enforcer::update(LimitTable limits, UsageTable elsewhere, std::string missing) {
  if (missing.empty()) {
    on_missing_.clear();
  } else if (missing != missing_) {
    on_missing_ = this->elsewhere();
    for (auto& [account, usage] : on_missing_)
      usage = max(usage - usage_in(elsewhere, account), {});
  }
  limits_ = std::move(limits);
  elsewhere_ = std::move(elsewhere);
  missing_ = std::move(missing);
  allowances_.clear();
  ++revision_;
  for (const auto& [account, of_account] : limits_)
    allowances_[account] = {of_account,
                            usage_in(elsewhere_, account) + usage_in(on_missing_, account)};
}

UsageTable Enforcer::elsewhere() const {
  UsageTable table = elsewhere_;
  for (const auto& [account, usage] : on_missing_) table[account] += usage;
  return table;
}

Usage Enforcer::total(const Account& account) const {
  // An estimate can be negative: it may lack a file that has been removed since.
  return max(ledger_.usage(account), {}) + usage_in(elsewhere_, account) +
         usage_in(on_missing_, account);
}

const Allowance* Enforcer::allowance_of(const Account& account) const {
  const auto found = allowances_.find(account);
  return found == allowances_.end() ? nullptr : &found->second;
}

bool Allowance::has_room(const Usage& own, const Usage& growth, bool is_accepted) const {
  const Usage after = max(own, {}) + elsewhere + growth - (is_accepted ? accepted_margin : Usage{});
  const bool adds_object = growth.objects() > 0;
  if (limits.objects != 0 && adds_object && after.objects() > limits.objects) return false;
  if (limits.bytes == 0) return true;
  if (growth.bytes > 0) return after.bytes <= limits.bytes;
  return !adds_object || after.bytes < limits.bytes;
}

Result<Void> Enforcer::check(const Charge& before, const Charge& after, bool is_accepted) {
  if (limits_.empty()) return Void{};
  const Usage whole = after.usage(), growth = whole - before.usage();
  const bool moves = before.exists() && before.parent != after.parent;
  if (!moves && growth.bytes <= 0 && growth.objects() <= 0) return Void{};
  const auto owner_has_room = [&](const Account& owner) {
    const Allowance* const allowance = allowance_of(owner);
    return allowance == nullptr || allowance->has_room(ledger_.usage(owner), growth, is_accepted);
  };
  bool crosses_limit = false;
  const auto directory_has_room = [&](const Gfid& directory, const Usage& own,
                                      CachedAllowance& cached) {
    if (cached.revision != revision_)
      cached = {revision_, allowance_of(Account::directory(directory))};
    if (cached.allowance == nullptr) return true;
    const bool enters = moves && !ledger_.is_within(before.parent, directory);
    crosses_limit = enters && after.is_directory();
    return !crosses_limit && cached.allowance->has_room(own, enters ? whole : growth, is_accepted);
  };
  if (owner_has_room(Account::user(after.uid)) && owner_has_room(Account::group(after.gid)) &&
      ledger_.all_upwards(after.parent, directory_has_room))
    return Void{};
  if (crosses_limit) return fail(Errno::xdev, "quota");
  ++refusals_;
  return fail(Errno::dquot, "quota");
}

bool Enforcer::show_limit(Gfid directory, Statvfs& statfs) const {
  const auto left = [](std::int64_t limit, std::int64_t used) {
    return static_cast<std::uint64_t>(limit - std::clamp<std::int64_t>(used, 0, limit));
  };
  Statvfs shown = statfs;
  bool has_bytes = false, has_objects = false;
  for (; !directory.is_null() && shown.frsize != 0; directory = ledger_.parent_of(directory)) {
    const auto found = limits_.find(Account::directory(directory));
    if (found == limits_.end()) continue;
    const auto& [account, limits] = *found;
    if (limits.bytes != 0 && !std::exchange(has_bytes, true)) {
      shown.blocks = static_cast<std::uint64_t>(limits.bytes) / shown.frsize;
      shown.bfree = shown.bavail = left(limits.bytes, total(account).bytes) / shown.frsize;
    }
    if (limits.objects != 0 && !std::exchange(has_objects, true)) {
      shown.files = static_cast<std::uint64_t>(limits.objects);
      shown.ffree = shown.favail = left(limits.objects, total(account).objects());
    }
  }
  if (has_bytes) statfs = shown;
  return has_bytes;
}

std::vector<Account> Enforcer::over_soft_limit() const {
  std::vector<Account> accounts;
  for (const auto& [account, limits] : limits_) {
    const Usage used = total(account);
    if ((limits.bytes != 0 && used.bytes > limits.soft_bytes) ||
        (limits.objects != 0 && used.objects() > limits.soft_objects))
      accounts.push_back(account);
  }
  return accounts;
}

}  // namespace ashlar::quota
