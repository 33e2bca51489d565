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

/// What statfs reports for bytes or for objects, under nested limits.
struct ShownLimit {
  std::int64_t size = 0;  ///< 0 if there is no limit.
  std::int64_t used = 0, room = 0;

  /// The nearest limit comes first.
  void add(std::int64_t limit, std::int64_t usage) {
    if (limit == 0) return;
    const std::int64_t left = limit - std::clamp<std::int64_t>(usage, 0, limit);
    *this = size == 0 ? ShownLimit{limit, limit - left, left}
                      : ShownLimit{std::min(size, limit), used, std::min(room, left)};
  }
  void show(std::uint64_t unit, std::uint64_t& total, std::uint64_t& free,
            std::uint64_t& available) const {
    if (size == 0) return;
    total = static_cast<std::uint64_t>(size) / unit;
    free = static_cast<std::uint64_t>(size - std::min(used, size)) / unit;
    available = static_cast<std::uint64_t>(room) / unit;
  }
};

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

void Enforcer::amend(const Account& account, const Limits& limits, const Usage& elsewhere) {
  ++revision_;
  if (limits == Limits{}) {
    limits_.erase(account);
    elsewhere_.erase(account);
    allowances_.erase(account);
    return;
  }
  limits_[account] = limits;
  elsewhere_[account] = elsewhere;
  on_missing_.erase(account);  // `elsewhere` covers all sets
  allowances_[account] = {limits, elsewhere};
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
  return limits.allow(total(own) - (is_accepted ? accepted_margin : Usage{}), growth);
}

/// Calls `test(account, allowance, own usage)` for each limited directory from `directory` upwards,
/// until it returns false. Returns whether it was true for all.
template <class Test>
bool Enforcer::all_above(const Gfid& directory, Test test) const {
  return limits_.empty() || ledger_.all_upwards(directory, [&](const Gfid& at, const Usage& own,
                                                               CachedAllowance& cached) {
    const Account account = Account::directory(at);
    if (cached.revision != revision_) cached = {revision_, allowance_of(account)};
    return cached.allowance == nullptr || test(account, *cached.allowance, own);
  });
}

/// As all_above(), for all limited accounts that pay for an object. Some may be tested repeatedly.
template <class Test>
bool Enforcer::all_of(const Charge& charge, Test test) const {
  if (limits_.empty()) return true;
  for (const Account& owner : {Account::user(charge.uid), Account::group(charge.gid)})
    if (const Allowance* const allowance = allowance_of(owner))
      if (!test(owner, *allowance, ledger_.usage(owner))) return false;
  return all_above(charge.parent, test) &&
         std::ranges::all_of(charge.other_parents,
                             [&](const Gfid& parent) { return all_above(parent, test); });
}

bool Enforcer::has_room(const Charge& before, const Charge& after, bool is_accepted) const {
  const Usage growth = after.usage() - before.usage();
  if (growth.bytes <= 0 && growth.objects() <= 0) return true;
  return all_of(after, [&](const Account&, const Allowance& allowance, const Usage& own) {
    return allowance.has_room(own, growth, is_accepted);
  });
}

UsageTable Enforcer::growth_by_move(const Gfid& gfid, const Charge& object,
                                    const Gfid& directory) const {
  UsageTable growth;
  all_above(directory, [&](const Account& account, const Allowance&, const Usage&) {
    if (ledger_.is_any_within(object.parents(), account.gfid)) return false;
    Charge moved = object;
    moved.parent = directory;
    // An estimate may not know that a directory counts itself.
    growth[account] = object.is_directory()
                          ? max(ledger_.usage_not_within(gfid, account.gfid), moved.usage())
                          : moved.usage();
    return true;
  });
  return growth;
}

bool Enforcer::has_room(const UsageTable& growth, bool is_accepted) const {
  return std::ranges::all_of(growth, [&](const auto& one) {
    const Allowance* const allowance = allowance_of(one.first);
    return allowance == nullptr ||
           allowance->has_room(ledger_.usage(one.first), one.second, is_accepted);
  });
}

MoveReport Enforcer::report_move(const Gfid& gfid, const Charge& object,
                                 const Gfid& directory) const {
  MoveReport report;
  if (object.exists()) report.growth = growth_by_move(gfid, object, directory);
  all_above(directory, [&](const Account& account, const Allowance& allowance, const Usage& own) {
    report.limits[account] = allowance.limits;
    report.own[account] = max(own, {});
    report.total[account] = allowance.total(own);
    return true;
  });
  return report;
}

std::optional<std::int64_t> Enforcer::room_for(const Charge& file) const {
  if (file.usage() == Usage{}) return std::nullopt;
  ShownLimit bytes;
  all_of(file, [&](const Account&, const Allowance& allowance, const Usage& own) {
    bytes.add(allowance.limits.bytes, allowance.total(own).bytes);
    return true;
  });
  return bytes.size == 0 ? std::nullopt : std::optional(bytes.room);
}

std::unexpected<Error> Enforcer::refuse() {
  ++refusals_;
  return fail(Errno::dquot, "quota");
}

bool Enforcer::show_limit(const Gfid& directory, Statvfs& statfs) const {
  ShownLimit bytes, objects;
  all_above(directory, [&](const Account&, const Allowance& allowance, const Usage& own) {
    const Usage used = allowance.total(own);
    bytes.add(allowance.limits.bytes, used.bytes);
    objects.add(allowance.limits.objects, used.objects());
    return true;
  });
  if (bytes.size == 0 || statfs.frsize == 0) return false;
  bytes.show(statfs.frsize, statfs.blocks, statfs.bfree, statfs.bavail);
  objects.show(1, statfs.files, statfs.ffree, statfs.favail);
  return true;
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
