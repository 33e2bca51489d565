// Ledger: the usage of every directory, user and group on one brick.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <unordered_map>

#include "core/gfid.h"
#include "core/result.h"
#include "protocol/quota.h"
#include "protocol/quota_charge.h"

namespace ashlar::quota {

/// The usage of a directory includes the directory itself and everything below it. Objects may be
/// entered in any order: a directory collects the usage of its contents, and adds it to its
/// ancestors once its own parent is known.
class Ledger {
 public:
  /// Records that an object's charge has changed. cost  one step for each ancestor
  void enter(const Gfid& gfid, const Charge& before, const Charge& after);

  Usage usage(const Account& account) const;
  /// Null for the root, and for a directory whose parent is not known.
  Gfid parent_of(const Gfid& directory) const;
  /// Whether `directory` is `ancestor` or lies below it.
  bool is_within(Gfid directory, const Gfid& ancestor) const;

  /// For a ledger that starts from saved sums instead of from objects. Neither changes other sums.
  void set_usage(const Account& account, const Usage& usage);
  void set_parent(const Gfid& directory, const Gfid& parent);

  UsageTable all_usage() const;
  /// One line for each directory: its gfid and its parent's.
  std::string encode_parents() const;
  /// errors  inval
  Result<Void> decode_parents(std::string_view text);

 private:
  struct Directory {
    Gfid parent;
    Usage usage;
  };

  void add(const Gfid& gfid, const Charge& charge, const Usage& amount);
  void add_upwards(Gfid directory, const Usage& amount);
  void move(const Gfid& directory, const Gfid& parent);

  std::unordered_map<Gfid, Directory, GfidHash> directories_;  ///< Never has a cycle.
  std::map<Account, Usage> owners_;
};

}  // namespace ashlar::quota
