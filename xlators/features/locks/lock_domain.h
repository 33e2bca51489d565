// Lock domains: the granted and waiting inode locks or entry locks of one inode under one name.
#pragma once

#include <algorithm>
#include <list>
#include <string>

#include "core/runtime/invariant.h"
#include "xlators/features/locks/byte_range.h"
#include "xlators/features/locks/client_lock_counts.h"
#include "xlators/features/locks/ticket.h"

namespace ashlar::locks {

/// What an inode lock covers.
struct RangeExtent {
  ByteRange range;
  bool is_write = false;
  bool conflicts_with(const RangeExtent& other) const {
    return (is_write || other.is_write) && range.overlaps(other.range);
  }
  friend bool operator==(const RangeExtent& a, const RangeExtent& b) { return a.range == b.range; }
};

/// What an entry lock covers; an empty name means all. The type does not matter to conflicts.
struct NameExtent {
  std::string name;
  EntrylkType type = EntrylkType::write;
  bool conflicts_with(const NameExtent& other) const {
    return name.empty() || other.name.empty() || name == other.name;
  }
  friend bool operator==(const NameExtent&, const NameExtent&) = default;
};

/// Whether two names denote one domain. A set locks under its translator's name, and remove-brick
/// renumbers the remaining sets while clients still use the old graph. So the number is ignored.
inline bool is_same_domain(std::string_view a, std::string_view b) {
  const auto without_number = [](std::string_view name) {
    const std::string_view xlator = name.substr(0, name.find(':'));
    const std::string_view stem = xlator.substr(0, xlator.find_last_not_of("0123456789") + 1);
    const bool is_set =
        stem.ends_with("-replicate-") || stem.ends_with("-disperse-") || stem.ends_with("-stripe-");
    return std::pair(is_set ? stem : xlator, name.substr(xlator.size()));
  };
  return a == b || without_number(a) == without_number(b);
}

/// The locks of one domain of an inode: those granted, and those waiting, in order of arrival. A
/// request is granted if no granted lock and no earlier waiting request conflicts with it. Waiting
/// requests are ignored if its holder already has or awaits a lock here, because a nested lock must
/// not wait for itself. See docs/internals/locks.md.
template <class Extent>
class LockDomain {
 public:
  struct Lock {
    Holder holder;
    Extent extent;
    Nanos asked_at{0}, granted_at{0};  ///< Lane time.
    /// When its holder last got a contention notice.
    std::optional<Nanos> noticed_at = {};
    Ticket* ticket = nullptr;  ///< Set while the request waits.
    /// It arrived during a removal of its inode. It waits for the removal and blocks no other
    /// request.
    bool is_deferred = false;
    std::string alias = {};  ///< The holder's name for the domain, if that differs from `name`.
  };
  using List = std::list<Lock>;

  /// `lock_counts`, unless null, is updated for each lock that is granted or released.
  LockDomain(std::string_view name_, ClientLockCounts* lock_counts)
      : name(name_), lock_counts_(lock_counts) {}

  const std::string name;
  /// Remove from `granted` only through release and drop_granted, which update the counts.
  List granted, waiting;

  const std::string& name_for(const Lock& lock) const {
    return lock.alias.empty() ? name : lock.alias;
  }
  bool empty() const { return granted.empty() && waiting.empty(); }
  std::size_t count() const { return granted.size() + waiting.size(); }

  /// True when `wanted` would be granted if it stood before `place` in the queue.
  bool may_grant(const Lock& wanted, typename List::iterator place) const {
    for (const Lock& held : granted)
      if (are_in_conflict(held, wanted)) return false;
    for (auto other = waiting.begin(); other != place; ++other) {
      if (other->is_deferred || !are_in_conflict(*other, wanted)) continue;
      return has_lock(wanted.holder, place);
    }
    return true;
  }
  static bool are_in_conflict(const Lock& a, const Lock& b) {
    return a.extent.conflicts_with(b.extent) && !is_same_holder(a.holder, b.holder);
  }

  void grant(Lock lock) {
    invariant(std::ranges::none_of(granted,
                                   [&](const Lock& held) { return are_in_conflict(held, lock); }),
              "the granted locks of a domain do not conflict");
    if (lock_counts_) lock_counts_->add(lock.holder, name);
    granted.push_back(std::move(lock));
  }
  /// Grants every waiting request that can be granted, and completes its ticket. With `opens`,
  /// deferred requests take part again.
  void grant_waiting(Nanos now, bool opens) {
    for (auto place = waiting.begin(); place != waiting.end();) {
      auto lock = place++;
      lock->is_deferred = lock->is_deferred && !opens;
      if (lock->is_deferred || !may_grant(*lock, lock)) continue;
      lock->granted_at = now;
      if (lock_counts_) lock_counts_->add(lock->holder, name);
      granted.splice(granted.end(), waiting, lock);
      std::exchange(lock->ticket, nullptr)->complete(Errno::ok);
    }
  }

  /// Releases one of the holder's locks with exactly this extent. Returns false if there is none.
  bool release(const Holder& holder, const Extent& extent) {
    for (auto lock = granted.begin(); lock != granted.end(); ++lock) {
      if (lock->extent != extent || !is_same_holder(lock->holder, holder)) continue;
      if (lock_counts_) lock_counts_->remove(lock->holder, name);
      granted.erase(lock);
      return true;
    }
    return false;
  }

  /// Removes the granted locks for which `matches(lock)` holds, and returns their number.
  template <class Predicate>
  std::size_t drop_granted(Predicate matches) {
    return granted.remove_if([&](const Lock& lock) {
      if (!matches(lock)) return false;
      if (lock_counts_) lock_counts_->remove(lock.holder, name);
      return true;
    });
  }
  /// Completes the matching waiting requests with `outcome`, and returns their number.
  template <class Predicate>
  std::size_t drop_waiting(Errno outcome, Predicate matches) {
    return waiting.remove_if([&](Lock& lock) {
      if (!matches(lock)) return false;
      lock.ticket->complete(outcome);
      return true;
    });
  }

 private:
  ClientLockCounts* const lock_counts_;

  bool has_lock(const Holder& holder, typename List::iterator place) const {
    for (const Lock& lock : granted)
      if (is_same_holder(lock.holder, holder)) return true;
    for (auto lock = waiting.begin(); lock != place; ++lock)
      if (is_same_holder(lock->holder, holder)) return true;
    return false;
  }
};

using RangeDomain = LockDomain<RangeExtent>;
using NameDomain = LockDomain<NameExtent>;

}  // namespace ashlar::locks
