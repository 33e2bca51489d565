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

bool Enforcer::has_room(const Account& account, const Usage& growth, bool is_accepted) const {
  const auto found = allowances_.find(account);
  if (found == allowances_.end()) return true;
  const auto& [limits, elsewhere] = found->second;
  const Usage after = max(ledger_.usage(account), {}) + elsewhere + growth -
                      (is_accepted ? accepted_margin : Usage{});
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
  bool fits = has_room(Account::user(after.uid), growth, is_accepted) &&
              has_room(Account::group(after.gid), growth, is_accepted);
  for (Gfid at = after.parent; fits && !at.is_null(); at = ledger_.parent_of(at)) {
    const Account account = Account::directory(at);
    if (!allowances_.contains(account)) continue;
    const bool enters = moves && !ledger_.is_within(before.parent, at);
    if (enters && after.is_directory()) return fail(Errno::xdev, "quota");
    fits = has_room(account, enters ? whole : growth, is_accepted);
  }
  if (fits) return Void{};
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
