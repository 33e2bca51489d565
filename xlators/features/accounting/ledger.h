// Ledger: the usage of every directory, user and group on one brick.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "core/gfid.h"
#include "core/result.h"
#include "protocol/quota.h"
#include "protocol/quota_charge.h"

namespace ashlar::quota {

struct Allowance;

/// The Enforcer's note on a directory, which spares it a search of its table for every fop.
struct CachedAllowance {
  std::uint64_t revision = 0;  ///< Of that table.
  const Allowance* allowance = nullptr;
};

/// The usage of a directory includes the directory itself and everything below it. Objects may be
/// entered in any order: a directory collects the usage of its contents, and adds it to its
/// ancestors once its own parent is known.
class Ledger {
 public:
  Ledger() = default;
  /// It cannot be copied, because its rows point to each other.
  Ledger(Ledger&&) = default;
  Ledger& operator=(Ledger&&) = default;

  /// Records that an object's charge has changed. cost  one step for each ancestor
  void enter(const Gfid& gfid, const Charge& before, const Charge& after);

  Usage usage(const Account& account) const;
  /// Null for the root, and for a directory whose parent is not known.
  Gfid parent_of(const Gfid& directory) const;
  /// Whether `directory` is `ancestor` or lies below it.
  bool is_within(const Gfid& directory, const Gfid& ancestor) const;
  /// Calls `test(gfid, usage, cached)` for `directory` and then for each ancestor, until it
  /// returns false. Returns whether it was true for all.
  template <class Test>
  bool all_upwards(const Gfid& directory, Test test) const {
    const auto found = directories_.find(directory);
    if (CachedAllowance none; found == directories_.end())
      return directory.is_null() || test(directory, Usage{}, none);
    for (const Row* row = &*found; row != nullptr; row = row->second.parent)
      if (!test(row->first, row->second.usage, row->second.cached)) return false;
    return true;
  }

  /// For a ledger that starts from saved sums instead of from objects. Neither changes other sums.
  void set_usage(const Account& account, const Usage& usage);
  void set_parent(const Gfid& directory, const Gfid& parent);

  UsageTable all_usage() const;
  /// One line for each directory: its gfid and its parent's.
  std::string encode_parents() const;
  /// errors  inval
  Result<Void> decode_parents(std::string_view text);

 private:
  struct Directory;
  using Row = std::pair<const Gfid, Directory>;
  struct Directory {
    Row* parent = nullptr;  ///< Null for the root, and while the parent is not known.
    Usage usage;
    std::uint64_t children = 0;  ///< The rows that point to this one.
    mutable CachedAllowance cached;
  };

  void add(const Gfid& gfid, const Charge& charge, const Usage& amount);
  void add_upwards(const Gfid& directory, const Usage& amount);
  void erase_if_unused(const Row& row);
  void move(const Gfid& directory, const Gfid& parent);

  std::unordered_map<Gfid, Directory, GfidHash> directories_;  ///< Never has a cycle.
  std::map<Account, Usage> owners_;
};

}  // namespace ashlar::quota
