#pragma once

#include <list>
#include <string>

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

/// The locks of one name space of an inode: those granted, and those that wait, in order of
/// arrival. A lock is granted when no granted one conflicts, and no one before it waits that
/// conflicts – unless its holder has or awaits a lock here already: a nested lock must not wait for
/// itself. source  `spec/brick.md` §18.14
template <class Extent>
class LockDomain {
 public:
  struct Lock {
    Holder holder;
    Extent extent;
    Nanos asked_at{0}, granted_at{0};  ///< Lane time.
    /// When its holder was last told that somebody waits.
    std::optional<Nanos> noticed_at = {};
    Ticket* ticket = nullptr;  ///< Of one that waits.
    /// It came while its inode was being removed: it waits for that, and nobody waits for it.
    bool is_held_back = false;
  };
  using List = std::list<Lock>;

  /// `census` learns of each lock granted and given back; null: nobody does.
  LockDomain(std::string_view name_, Census* census) : name(name_), census_(census) {}

  const std::string name;
  /// To be read; to take out of `granted` there are release and drop_granted.
  List granted, waiting;

  bool empty() const { return granted.empty() && waiting.empty(); }
  std::size_t count() const { return granted.size() + waiting.size(); }

  /// True when `wanted` would be granted if it stood before `place` in the queue.
  bool may_grant(const Lock& wanted, typename List::iterator place) const {
    for (const Lock& held : granted)
      if (is_rival(held, wanted)) return false;
    for (auto other = waiting.begin(); other != place; ++other) {
      if (other->is_held_back || !is_rival(*other, wanted)) continue;
      return has_lock(wanted.holder, place);
    }
    return true;
  }
  static bool is_rival(const Lock& a, const Lock& b) {
    return a.extent.conflicts_with(b.extent) && !is_same_holder(a.holder, b.holder);
  }

  void grant(Lock lock) {
    if (census_) census_->add(lock.holder);
    granted.push_back(std::move(lock));
  }
  /// Grants what can be granted; `opens`: also of those held back until now. The tickets are
  /// settled.
  void grant_waiting(Nanos now, bool opens) {
    for (auto place = waiting.begin(); place != waiting.end();) {
      auto lock = place++;
      lock->is_held_back = lock->is_held_back && !opens;
      if (lock->is_held_back || !may_grant(*lock, lock)) continue;
      lock->granted_at = now;
      if (census_) census_->add(lock->holder);
      granted.splice(granted.end(), waiting, lock);
      std::exchange(lock->ticket, nullptr)->settle(Errno::ok);
    }
  }

  /// Takes one of the holder's locks of exactly this extent away. False when there is none.
  bool release(const Holder& holder, const Extent& extent) {
    for (auto lock = granted.begin(); lock != granted.end(); ++lock) {
      if (lock->extent != extent || !is_same_holder(lock->holder, holder)) continue;
      if (census_) census_->remove(lock->holder);
      granted.erase(lock);
      return true;
    }
    return false;
  }

  /// Takes granted locks away for which `is_meant(lock)` holds; gives their number.
  template <class IsMeant>
  std::size_t drop_granted(IsMeant is_meant) {
    return granted.remove_if([&](const Lock& lock) {
      if (!is_meant(lock)) return false;
      if (census_) census_->remove(lock.holder);
      return true;
    });
  }
  /// Sends those away that wait and are meant; gives their number.
  template <class IsMeant>
  std::size_t drop_waiting(Errno outcome, IsMeant is_meant) {
    return waiting.remove_if([&](Lock& lock) {
      if (!is_meant(lock)) return false;
      lock.ticket->settle(outcome);
      return true;
    });
  }

 private:
  Census* const census_;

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
