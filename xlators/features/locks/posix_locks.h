// The POSIX locks of one inode.
#pragma once

#include <list>
#include <optional>
#include <utility>
#include <vector>

#include "xlators/features/locks/byte_range.h"
#include "xlators/features/locks/ticket.h"

namespace ashlar::locks {

/// What LockHistory needs to know about a lock.
struct LockSummary {
  std::uint64_t owner = 0;  ///< A hash of the lock's claimant and lk-owner.
  ByteRange range;
  bool is_write = false;
  std::uint64_t claimant = 0;
  bool is_delegation = false;  ///< It stands for any locks of any owners of the claimant.
};

/// A byte-range lock as in fcntl(2).
struct PosixLock {
  Holder holder;
  ByteRange range;
  bool is_write = false;
  bool is_mandatory = false;
  std::uint64_t fd_number = 0;       ///< Of the fd that took it; 0 if no close releases it.
  Nanos asked_at{0}, granted_at{0};  ///< Lane time.
  std::uint64_t claimant = 0;        ///< A hash of lock_keys::claimant.
  bool outlives_connection = false;  ///< The request had lock_keys::keep.
  Nanos kept_until = never;          ///< Set when the connection of such a lock has ended.
  bool is_delegation = false;        ///< See PosixLocks::delegation.
  Nanos release_due{0};              ///< Set when the lock outlasts a flush of its fd.
  bool is_reclaim = false;           ///< A program holds it already.

  bool is_kept() const { return kept_until != never; }
  LockSummary summary() const {
    return {claimant ^ std::hash<std::string_view>()(holder.owner.view()), range, is_write,
            claimant, is_delegation};
  }
  /// Returns the lock in its wire form.
  Flock flock() const {
    return {.type = is_write ? Flock::write : Flock::read,
            .start = range.start,
            .len = range.len(),
            .pid = static_cast<std::uint32_t>(holder.pid),
            .lk_owner = holder.owner};
  }
};

/// The POSIX locks of one inode, and the requests that wait for them. A holder has at most one lock
/// on a byte. A new lock replaces the holder's locks on its range, splits one that surrounds it,
/// and merges with adjacent locks of the same kind.
/// cost  linear in the number of locks
class PosixLocks {
 public:
  /// A waiting request: for a lock or, with `is_io`, for I/O that mandatory locks block.
  struct Request {
    PosixLock lock;
    bool is_io = false;
    Ticket* ticket = nullptr;
  };
  using Queue = std::list<Request>;

  /// Set while a client grants the file's locks itself. It is a write lock on the whole file, which
  /// conflicts with all requests. Once it is kept, its claimant can reclaim locks in spite of it.
  std::optional<PosixLock> delegation;

  bool empty() const { return count() == 0; }
  std::size_t count() const { return granted_.size() + waiting_.size() + (delegation ? 1 : 0); }
  const std::vector<PosixLock>& granted() const { return granted_; }
  const Queue& waiting() const { return waiting_; }
  bool has_mandatory() const;
  static bool are_in_conflict(const PosixLock& a, const PosixLock& b);

  /// Returns a conflicting granted lock of another holder, or null.
  const PosixLock* conflict(const PosixLock& wanted) const;
  /// As conflict, but considers only mandatory locks, which block I/O.
  const PosixLock* io_conflict(const PosixLock& io) const;
  /// True when locks of the holder, of whatever type, cover the whole range.
  bool covers(const PosixLock& io) const;
  bool has_lock_of_fd(std::uint64_t fd_number) const;

  /// Grants the lock.
  void set(const PosixLock& lock);
  /// Releases the holder's locks on these bytes.
  void clear(const Holder& holder, const ByteRange& range);
  /// Removes the granted locks for which `matches(lock)` holds, and returns their number.
  template <class Predicate>
  std::size_t drop_granted(Predicate matches) {
    return std::erase_if(granted_, [&](const PosixLock& lock) {
      if (!matches(lock)) return false;
      ended_.push_back(lock.summary());
      return true;
    });
  }
  /// Returns the locks and parts of locks that were removed or replaced since the last call.
  std::vector<LockSummary> take_ended() { return std::exchange(ended_, {}); }
  template <class Change>
  void for_each_granted(Change change) {
    for (PosixLock& lock : granted_) change(lock);
  }

  Queue::iterator enqueue(Request request) {
    return waiting_.insert(waiting_.end(), std::move(request));
  }
  Queue::iterator enqueue_first(Request request) {
    return waiting_.insert(waiting_.begin(), std::move(request));
  }
  /// Removes the request without completing its ticket.
  void withdraw(Queue::iterator place) { waiting_.erase(place); }
  /// Completes the matching waiting requests with `outcome`, and returns their number.
  template <class Predicate>
  std::size_t drop_waiting(Errno outcome, Predicate matches) {
    return waiting_.remove_if([&](Request& request) {
      if (!matches(request)) return false;
      request.ticket->complete(outcome);
      return true;
    });
  }
  /// Grants every request that can be granted, in order of arrival, and completes its ticket.
  void grant_waiting(Nanos now);

 private:
  std::vector<PosixLock> granted_;
  Queue waiting_;
  std::vector<LockSummary> ended_;
};

}  // namespace ashlar::locks
