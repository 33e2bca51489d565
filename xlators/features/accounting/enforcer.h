// Enforcer: compares the usage of the whole volume with its limits.
#pragma once

#include <cstdint>
#include <string>
#include <unordered_map>
#include <vector>

#include "core/fops.h"
#include "protocol/quota.h"
#include "protocol/quota_charge.h"
#include "xlators/features/accounting/ledger.h"

namespace ashlar::quota {

/// What a check needs to know about an account that has limits.
struct Allowance {
  Limits limits;
  Usage elsewhere;
  bool has_room(const Usage& own, const Usage& growth, bool is_accepted) const;
};

/// The volume's usage is this brick's own, which is always current, plus the usage elsewhere, which
/// glusterd sends periodically. Nothing here suspends.
class Enforcer {
 public:
  /// `ledger` must outlive this object.
  explicit Enforcer(const Ledger& ledger) : ledger_(ledger) {}

  /// `missing` names the sets of bricks that `elsewhere` leaves out. They keep the usage that they
  /// had when they went missing.
  void update(LimitTable limits, UsageTable elsewhere, std::string missing);

  /// Checks a change of an object's charge: its creation, its growth, or a new name.
  /// is_accepted  another brick of the set has accepted the change
  /// errors  dquot · xdev: a directory would move below a limit, and no brick knows its whole size
  Result<Void> check(const Charge& before, const Charge& after, bool is_accepted);

  /// Replaces the figures with those of the nearest limit on `directory` or above it. Returns false
  /// if there is no limit on bytes.
  bool show_limit(Gfid directory, Statvfs& statfs) const;

  std::vector<Account> over_soft_limit() const;
  /// The usage on the whole volume.
  Usage total(const Account& account) const;
  const LimitTable& limits() const { return limits_; }
  /// The usage elsewhere, including that of missing sets.
  UsageTable elsewhere() const;
  std::uint64_t refusals() const { return refusals_; }

 private:
  struct AccountHash {
    std::size_t operator()(const Account& account) const {
      return GfidHash()(account.gfid) ^ account.id;
    }
  };

  const Allowance* allowance_of(const Account& account) const;

  const Ledger& ledger_;
  LimitTable limits_;
  UsageTable elsewhere_;
  UsageTable on_missing_;
  std::string missing_;
  /// The three tables above in one.
  std::unordered_map<Account, Allowance, AccountHash> allowances_;
  std::uint64_t revision_ = 0;  ///< Grows whenever allowances_ is rebuilt.
  std::uint64_t refusals_ = 0;
};

}  // namespace ashlar::quota
