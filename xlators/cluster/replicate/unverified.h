// The replicas on bricks that may have lost changes without any blame to show it, as after a power
// loss (protocol/keys/recovery.inc). Readers avoid such replicas by judge_unverified(). Before a
// client or heal changes an object, blame_unverified() records that judgement as ordinary blame, so
// that transactions and heal need no rules of their own for it.
#pragma once

#include "xlators/cluster/replicate/good_replicas.h"

namespace ashlar::replicate {

/// What becomes of the replicas that no blame excludes.
struct Judgement {
  /// Replicas that must not be used, because a better one is there or may be on a brick that is
  /// down.
  ChildSet distrusted;
  /// Directories whose names must be merged, because none of them is better than the others.
  ChildSet merged;
  /// The only candidate has lost more than the other bricks, and one that may know better is down.
  bool must_wait = false;
  /// The distrusted replicas are on reverted bricks, and only their blame excludes the others. That
  /// blame may have been healed long ago, or may be valid, so neither side may overwrite the other.
  bool is_disputed = false;
  /// The distrusted replicas that have the same rank as the chosen one.
  ChildSet equals = {};
};

/// The replicas on the bricks with the best rank beat the others; see rank_bricks(). If these are
/// unverified, each of them has everything that was promised, and the rule is to keep as much of
/// the rest as possible: the largest file, the latest attributes, and the files in all directories.
/// A deleted replica ranks below one with a name. All clients reach the same judgement.
Judgement judge_unverified(const ReplicaStates& seen, ChildSet candidates, ChildSet arbiters,
                           ChangeType type);

/// The replicas on bricks that have gone back in time, provided that another brick has a replica
/// with data that only they blame, if any does.
ChildSet outranked_reverted(const ReplicaStates& seen, ChildSet arbiters, ChangeType type);
/// The replicas whose data a power loss has left as good as that of `chosen`, and that were
/// distrusted only because one had to be chosen. They have every change that was promised.
ChildSet equals_after_power_loss(const ReplicaStates& seen, ChildSet arbiters, std::size_t chosen);
/// Whether any of the bricks that answered is unverified.
bool has_unverified(const ReplicaStates& seen);
/// Whether all good replicas of a directory are unverified. cluster::NameRecovery must then decide
/// the names on which they differ, before heal merges the rest.
bool are_names_in_doubt(const ReplicaStates& seen, ChildSet arbiters);
/// Whether cluster::NameRecovery must examine the names on which the replicas of a directory
/// differ. That is also so if a single verified replica decides them, because its brick may be
/// stale for the other directory of a rename.
bool needs_name_recovery(const ReplicaStates& seen, ChildSet arbiters);
/// The unverified bricks that have not gone back in time, and so still have what they had synced.
ChildSet with_power_loss(const ReplicaStates& seen);
/// The replicas of a directory that NameRecovery may follow, if a listing must compare them.
ChildSet with_names_in_doubt(const ReplicaStates& seen, ChildSet arbiters);
/// Whether blame_unverified() would change anything.
bool is_blame_missing(const Group& group, const ReplicaStates& seen);

/// When the blame reaches the disks.
enum class BlameSync : std::uint8_t { at_once, with_next_checkpoint };

/// Blames the distrusted replicas of the object, and asks for a full comparison of directories that
/// must be merged. No lock is needed: blame only grows here, and it precedes every change.
/// cost  up to 2 round trips, and an inquiry if a thin arbiter must decide a dispute. Suspends.
/// errors  notconn: see Judgement::must_wait, or the thin arbiter is silent · a child's
Result<Void> blame_unverified(Group& group, const InodePtr& inode, const ReplicaStates& seen,
                              BlameSync sync);

}  // namespace ashlar::replicate
