// The lock state of one inode.
#pragma once

#include <algorithm>
#include <deque>
#include <list>
#include <optional>
#include <string_view>

#include "core/inode.h"
#include "protocol/keys.h"
#include "xlators/features/locks/lock_domain.h"
#include "xlators/features/locks/posix_locks.h"

namespace ashlar::locks {

/// All locks of one inode. Created with the inode's first lock.
struct InodeLocks final : Slot {
  InodeLocks(Inode& inode_, ClientLockCounts& lock_counts)
      : inode(inode_), range_lock_counts(lock_counts) {}

  Inode& inode;
  ClientLockCounts& range_lock_counts;
  PosixLocks posix;
  std::list<RangeDomain> range_domains;
  std::list<NameDomain> name_domains;

  std::uint32_t removals = 0;  ///< Calls that remove the inode, or wait to.
  WaitQueue range_locks_changed;

  /// A hash of the client that has last requested a POSIX lock or changed the file, and the time.
  std::size_t last_user = 0;
  Nanos last_used_at = Nanos::min();
  /// When another client than that one did so, or owners last had to compete for a lock.
  Nanos contended_at = Nanos::min();
  std::optional<Nanos> recalled_at;  ///< When the present delegation was first in the way.
  WaitQueue delegation_ended;
  WaitQueue posix_changed;  ///< A POSIX lock may have ended.

  ClientPtr migrator;        ///< Is migrating the POSIX locks; new requests wait for it.
  bool is_migrated = false;  ///< The POSIX locks have moved to another brick.
  WaitQueue migration_ended;

  /// Whether the file has the xattr that makes I/O require a lock; empty until it is read.
  std::optional<bool> is_enforced;

  /// The names changed most recently by the client that has the whole directory locked.
  std::deque<std::string> changed_names;

  /// Its position in the translator's list of inodes with locks, which keeps the inode alive.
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
  /// Returns null if the domain has no locks.
  template <class Extent>
  LockDomain<Extent>* find_domain(std::string_view name) {
    for (auto& domain : domains<Extent>())
      if (is_same_domain(domain.name, name)) return &domain;
    return nullptr;
  }
  template <class Extent>
  LockDomain<Extent>& domain(std::string_view name) {
    if (auto* found = find_domain<Extent>(name)) return *found;
    return domains<Extent>().emplace_back(
        name, std::same_as<Extent, RangeExtent> ? &range_lock_counts : nullptr);
  }
  template <class Extent>
  std::size_t count() {
    std::size_t sum = 0;
    for (const auto& domain : domains<Extent>()) sum += domain.count();
    return sum;
  }

  /// True when a client other than this one has a range lock in a domain whose name `matches`.
  /// Internal callers are not counted.
  template <class Predicate>
  bool has_other_range_holder(const ClientPtr& client, Predicate matches) const {
    return std::ranges::any_of(range_domains, [&](const RangeDomain& domain) {
      if (!matches(domain.name)) return false;
      return std::ranges::any_of(domain.granted, [&](const RangeDomain::Lock& lock) {
        return !lock.holder.is_internal() && !is_same_client(lock.holder.client, client);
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
  bool drop_empty_domains() {
    range_domains.remove_if([](const RangeDomain& domain) { return domain.empty(); });
    name_domains.remove_if([](const NameDomain& domain) { return domain.empty(); });
    if (name_domains.empty()) changed_names.clear();
    return range_domains.empty() && name_domains.empty() && posix.empty() && !migrator;
  }
};

}  // namespace ashlar::locks
