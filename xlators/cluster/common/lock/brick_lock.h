// The internal locks that replicate and disperse take on their bricks.
#pragma once

#include "protocol/keys.h"
#include "xlators/cluster/common/child_group.h"
#include "xlators/cluster/common/lock/extent.h"

namespace ashlar::cluster {

/// An inodelk or entrylk of one owner on a byte range, the attributes or names of one inode.
/// docs/internals/replication.md lists the domains and ranges.
struct BrickLock {
  InodePtr inode;
  FdPtr fd;  ///< Optional. With an fd the lock also works on an unlinked file.
  Extent extent;
  std::string domain;
  Call call;  ///< Carries a lock owner that no other lock has.
  /// The counters that an Ashlar brick adds to the inode as it grants the lock, and their inverse.
  /// Not used with entry locks.
  Dict counters = {}, undo = {};
  Dict counter_xdata = {};  ///< The xdata of that counter update.
  XattropFlags width = XattropFlags::add32;
  /// Nothing else uses the bricks' descriptors behind `fd`, so the unlock may close them.
  bool is_last_fd_user = false;
  SessionsInUse sessions_in_use = {};
  /// How long the last try_lock() took; 0 for a lock that came with another request.
  Nanos round_trip{0};

  static BrickLock make(ChildGroup& group, InodePtr inode, Extent extent, const Call& caller);
  /// A lock in the self-heal domain, which excludes only other healers.
  static BrickLock of_healers(ChildGroup& group, InodePtr inode, Extent extent, const Call& caller);
};

struct LockOutcome {
  ChildSet granted;               ///< The children that granted every part.
  ChildSet refused;               ///< EAGAIN: another owner holds the lock.
  ChildSet lacking;               ///< The children that do not have the inode.
  Error error;                    ///< The most relevant error among the failures.
  Answers<Xattrop> counted = {};  ///< The replies of the bricks that applied BrickLock::counters.
  ChildSet unreachable = {};      ///< The children whose connection failed during the request.
};

/// Requests the lock on all `targets` in parallel, without blocking. Unlocks a child that granted
/// only some parts.
/// cost  1 round trip. Suspends.
LockOutcome try_lock(ChildGroup& group, BrickLock& lock, ChildSet targets);
/// As try_lock(). On contention it unlocks what was granted and blocks on one child after another,
/// so that two clients never wait for each other.
/// cost  1 round trip, with contention 2 and 1 for each child. Suspends.
LockOutcome wait_lock(ChildGroup& group, BrickLock& lock, ChildSet targets);
/// cost  1 round trip. Suspends.
void unlock(ChildGroup& group, BrickLock& lock, ChildSet holders);
/// Unlocks a lock that was just taken, and reverts the counters that came with it.
/// cost  1 round trip. Suspends.
void undo_lock(ChildGroup& group, BrickLock& lock, const LockOutcome& outcome);
/// Adds `counters` to the inode's xattrs on one child. With `is_last`, an Ashlar brick also
/// unlocks; is_unlocked() tells from the reply whether it did.
/// cost  1 round trip. Suspends.
Result<DictReply> update_counters(ChildGroup& group, std::size_t child, BrickLock& lock,
                                  const Dict& counters, Dict xdata, bool is_last);
bool is_unlocked(const Result<DictReply>& reply);

/// Makes a request take the lock, which covers the whole object, before it is carried out. All
/// bricks must have ChildGroup::Child::supports_steps.
void request_lock_first(Dict& xdata, const BrickLock& lock);
/// Makes a last update_counters() also release this lock, which covers the same whole file.
void request_second_unlock(Dict& xdata, const BrickLock& lock);
/// The children that granted the lock of request_lock_first().
template <class A>
ChildSet with_first_lock(const A& answers) {
  return succeeded_with(answers, compound_keys::lock_first);
}
/// The reply to the XATTROP that was attached to a request; nothing if the brick did not run it.
std::optional<Result<DictReply>> counters_in(const Dict& reply_xdata);

}  // namespace ashlar::cluster
