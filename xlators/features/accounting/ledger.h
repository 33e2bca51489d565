// Ledger: the usage of every directory, user and group on one brick.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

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
/// ancestors once its own parent is known. A file with hard links counts once in every directory
/// that has one of its names at any depth.
class Ledger {
 public:
  Ledger() = default;
  /// It cannot be copied, because its rows point to each other.
  Ledger(Ledger&&) = default;
  Ledger& operator=(Ledger&&) = default;

  /// Records that an object's charge has changed. The allocation in `before` may differ from the
  /// one that was entered last, because a file system can change it at any time.
  /// cost  one step for each ancestor; for a directory that moves, also those of its LinkGroups
  void enter(const Gfid& gfid, const Charge& before, const Charge& after);
  /// For a ledger of estimates: assumes that the sums include the file with this allocation.
  void assume_entered(const Gfid& gfid, const Charge& charge);
  /// Between these calls, the sums of directories leave out the LinkGroups. A count would otherwise
  /// add them again for each ancestor that it finds.
  void defer_links() { are_links_deferred_ = true; }
  void add_deferred_links();

  Usage usage(const Account& account) const;
  /// The usage of `directory`, without the files that also have a name below `other`.
  Usage usage_not_within(const Gfid& directory, const Gfid& other) const;
  /// Null for the root, and for a directory whose parent is not known.
  Gfid parent_of(const Gfid& directory) const;
  /// Whether `directory` is `ancestor` or lies below it.
  bool is_within(const Gfid& directory, const Gfid& ancestor) const;
  bool is_any_within(const std::vector<Gfid>& directories, const Gfid& ancestor) const;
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
  /// One line for each LinkGroup: its usage and its directories.
  std::string encode_links() const;
  /// One line for each sparse file: its gfid and the bytes of its holes.
  std::string encode_holes() const;
  /// None of these changes a sum. Parents must be decoded first.
  /// errors  inval
  Result<Void> decode_parents(std::string_view text);
  Result<Void> decode_links(std::string_view text);
  Result<Void> decode_holes(std::string_view text);

 private:
  struct Directory;
  using Row = std::pair<const Gfid, Directory>;
  struct Directory {
    Row* parent = nullptr;  ///< Null for the root, and while the parent is not known.
    Row *first_child = nullptr, *previous_sibling = nullptr, *next_sibling = nullptr;
    Usage usage;
    std::int64_t links = 0;  ///< The elements of members_ for this directory and those below it.
    mutable CachedAllowance cached;
  };
  /// The files that have names in the same two or more directories.
  struct LinkGroup {
    std::uint64_t number = 0;
    Usage usage;
  };
  using LinkGroups = std::map<std::vector<Gfid>, LinkGroup>;

  void add(const Gfid& gfid, const Charge& charge, const Usage& amount);
  void add_upwards(const Gfid& directory, const Usage& amount, std::int64_t links = 0);
  void erase_if_unused(const Row& row);
  void move(const Gfid& directory, const Gfid& parent);

  // ledger_links.cc
  void add_linked(const std::vector<Gfid>& parents, const Usage& amount);
  LinkGroups::iterator find_or_add_group(const std::vector<Gfid>& parents);
  void add_once_upwards(const std::vector<Gfid>& parents, const Usage& amount);
  std::vector<LinkGroups::const_iterator> groups_below(const Gfid& directory) const;

  std::unordered_map<Gfid, Directory, GfidHash> directories_;  ///< Never has a cycle.
  std::map<Account, Usage> owners_;
  /// Charge::hole_bytes() as last entered, for the files for which it was not 0.
  std::unordered_map<Gfid, std::int64_t, GfidHash> holes_;
  LinkGroups groups_;
  /// The groups by each of their directories, and by their number.
  std::map<std::pair<Gfid, std::uint64_t>, LinkGroups::const_iterator> members_;
  std::uint64_t groups_made_ = 0;
  bool are_links_deferred_ = false;
};

}  // namespace ashlar::quota
