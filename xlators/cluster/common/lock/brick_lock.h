#pragma once

#include "xlators/cluster/common/child_group.h"
#include "xlators/cluster/common/lock/extent.h"

namespace ashlar::cluster {

/// A lock that bricks keep for one owner: bytes, attributes or names of one inode.
/// source  `spec/cluster.md` §3.2
struct BrickLock {
  InodePtr inode;
  FdPtr fd;  ///< If there is one: then the inode may have no name any more.
  Extent extent;
  std::string domain;
  Call call;  ///< Carries the owner, unlike any other's.
  /// Counters of the inode that our own bricks change as they grant the lock, and what takes that back. Not for names.
  Dict counters = {}, undo = {};
  Dict counter_xdata = {};  ///< Xdata that goes with the counters.
  XattropFlags width = XattropFlags::add32;

  static BrickLock make(ChildGroup& group, InodePtr inode, Extent extent, const Call& caller);
  /// Healers among themselves.
  static BrickLock of_healers(ChildGroup& group, InodePtr inode, Extent extent, const Call& caller);
};

struct LockOutcome {
  ChildSet granted;               ///< Hold every part.
  ChildSet refused;               ///< EAGAIN: somebody else has it.
  ChildSet lacking;               ///< Have no such inode.
  Error error;                    ///< Of those that did neither.
  Answers<Xattrop> counted = {};  ///< By those that changed BrickLock::counters with the lock.
};

/// Asks all of `targets` at once, waits for nobody's lock. What was granted in part is given back.
/// cost  1 round trip. Suspends.
LockOutcome try_lock(ChildGroup& group, BrickLock& lock, ChildSet targets);
/// Asks at once; when somebody else has it, gives back what was granted and waits for one child
/// after the other, so that two clients never wait for each other.
/// cost  1 round trip, with contention 2 and 1 for each child. Suspends.
LockOutcome wait_lock(ChildGroup& group, BrickLock& lock, ChildSet targets);
/// cost  1 round trip. Suspends.
void unlock(ChildGroup& group, BrickLock& lock, ChildSet holders);
/// Unlocks what was just locked, and takes back what was counted with it. cost  1 round trip. Suspends.
void undo_lock(ChildGroup& group, BrickLock& lock, const LockOutcome& outcome);
/// Adds to the inode's counters on one child. `is_last`: then unlocks, where the brick is ours; the reply says
/// whether it did, see is_unlocked(). cost  1 round trip. Suspends.
Result<DictReply> update_counters(ChildGroup& group, std::size_t child, BrickLock& lock,
                                  const Dict& counters, Dict xdata, bool is_last);
bool is_unlocked(const Result<DictReply>& reply);

}  // namespace ashlar::cluster
