#pragma once

#include <algorithm>
#include <deque>
#include <list>
#include <optional>
#include <string_view>

#include "core/inode.h"
#include "protocol/entry_keys.h"
#include "xlators/features/locks/lock_domain.h"
#include "xlators/features/locks/posix_locks.h"

namespace ashlar::locks {

/// Everything this xlator knows of one inode. Made with the inode's first lock.
struct InodeLocks final : Slot {
  InodeLocks(Inode& inode_, Census& census) : inode(inode_), range_census(census) {}

  Inode& inode;
  Census& range_census;
  PosixLocks posix;
  std::list<RangeDomain> range_domains;
  std::list<NameDomain> name_domains;

  std::uint32_t removals = 0;  ///< Calls that remove the inode, or wait to.
  WaitQueue range_locks_changed;

  ClientPtr migrator;        ///< Moves the POSIX locks elsewhere; new ones wait for it.
  bool is_migrated = false;  ///< The POSIX locks are elsewhere.
  WaitQueue migration_ended;

  /// Whether the file is marked so that I/O needs a lock; nothing: not known yet.
  std::optional<bool> is_enforced;

  /// Names that were changed last by who has the directory locked as a whole.
  std::deque<std::string> changed_names;

  /// Its place in the xlator's list of inodes with locks, which keeps the inode alive.
  std::list<InodePtr>::iterator place = {};
  bool is_listed = false;

  /// The locks of this kind, by domain.
  template <class Extent>
  std::list<LockDomain<Extent>>& domains() {
    if constexpr (std::same_as<Extent, RangeExtent>)
      return range_domains;
    else
      return name_domains;
  }
  /// Null when it has no locks.
  template <class Extent>
  LockDomain<Extent>* find_domain(std::string_view name) {
    for (auto& domain : domains<Extent>())
      if (domain.name == name) return &domain;
    return nullptr;
  }
  template <class Extent>
  LockDomain<Extent>& domain(std::string_view name) {
    if (auto* found = find_domain<Extent>(name)) return *found;
    return domains<Extent>().emplace_back(
        name, std::same_as<Extent, RangeExtent> ? &range_census : nullptr);
  }
  template <class Extent>
  std::size_t count() {
    std::size_t sum = 0;
    for (const auto& domain : domains<Extent>()) sum += domain.count();
    return sum;
  }

  /// True when a client other than this one has range locks, internal callers' not counted.
  bool has_other_range_holder(const ClientPtr& client) const {
    return std::ranges::any_of(range_domains, [&](const RangeDomain& domain) {
      if (domain.name == unlink_keys::copy_domain) return false;
      return std::ranges::any_of(domain.granted, [&](const RangeDomain::Lock& lock) {
        return lock.holder.pid >= 0 && !is_same_client(lock.holder.client, client);
      });
    });
  }
  bool has_range_lock_of(const ClientPtr& client) const {
    return std::ranges::any_of(range_domains, [&](const RangeDomain& domain) {
      return std::ranges::any_of(domain.granted, [&](const RangeDomain::Lock& lock) {
        return is_same_client(lock.holder.client, client);
      });
    });
  }

  /// Forgets domains without locks. True when no locks are left at all.
  bool tidy() {
    range_domains.remove_if([](const RangeDomain& domain) { return domain.empty(); });
    name_domains.remove_if([](const NameDomain& domain) { return domain.empty(); });
    if (name_domains.empty()) changed_names.clear();
    return range_domains.empty() && name_domains.empty() && posix.empty() && !migrator;
  }
};

}  // namespace ashlar::locks
