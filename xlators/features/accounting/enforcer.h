// Enforcer: compares the usage of the whole volume with its limits.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "core/fops.h"
#include "protocol/quota.h"
#include "protocol/quota/move.h"
#include "protocol/quota_charge.h"
#include "xlators/features/accounting/ledger.h"

namespace ashlar::quota {

/// What a check needs to know about an account that has limits.
struct Allowance {
  Limits limits;
  Usage elsewhere;
  /// An estimate of `own` can be negative: it may lack a file that has been removed since.
  Usage total(const Usage& own) const { return max(own, {}) + elsewhere; }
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
  /// Replaces the limits and the usage elsewhere of one account. Empty limits remove it.
  void amend(const Account& account, const Limits& limits, const Usage& elsewhere);

  /// Whether an object may be created, or may grow.
  /// is_accepted  another brick of the set has accepted the change
  bool has_room(const Charge& before, const Charge& after, bool is_accepted) const;
  /// What this brick's part of an object adds to each limit under which a name in `directory` would
  /// newly put it.
  UsageTable growth_by_move(const Gfid& gfid, const Charge& object, const Gfid& directory) const;
  bool has_room(const UsageTable& growth, bool is_accepted) const;
  /// The report for growth_by_move(), without `is_exact`.
  MoveReport report_move(const Gfid& gfid, const Charge& object, const Gfid& directory) const;
  /// The bytes by which the file may grow; nothing if no limit on bytes applies to it.
  std::optional<std::int64_t> room_for(const Charge& file) const;
  /// Counts a refusal, and returns its error, EDQUOT.
  std::unexpected<Error> refuse();

  /// Replaces the figures with those of the limits on `directory` and above it: the smallest limit,
  /// the usage under the nearest, and the least room. Returns false if there is no limit on bytes.
  bool show_limit(const Gfid& directory, Statvfs& statfs) const;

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
  template <class Test>
  bool all_above(const Gfid& directory, Test test) const;
  template <class Test>
  bool all_of(const Charge& charge, Test test) const;

  const Ledger& ledger_;
  LimitTable limits_;
  UsageTable elsewhere_;
  UsageTable on_missing_;
  std::string missing_;
  /// The three tables above in one.
  std::unordered_map<Account, Allowance, AccountHash> allowances_;
  std::uint64_t revision_ = 0;  ///< Grows whenever allowances_ changes.
  std::uint64_t refusals_ = 0;
};

}  // namespace ashlar::quota
