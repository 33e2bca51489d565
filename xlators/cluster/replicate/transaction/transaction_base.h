// The locks, the members and the blame of a transaction, which do not depend on its fop.
#pragma once

#include "xlators/cluster/common/names/name_agreement.h"
#include "xlators/cluster/replicate/good_replicas.h"
#include "xlators/cluster/replicate/transaction/lock_policy.h"
#include "xlators/cluster/replicate/transaction/write_sender.h"

namespace ashlar::replicate {

/// The parts of the translator that transactions use.
struct Engine {
  Group& group;
  EagerLocks& locks;
  GoodReplicas& replicas;
  ChildSet& pending_heal;  ///< The children that are known to have pending heals.
  const ChildSet& clean;   ///< The children that have reported an empty heal index.
  WriteSender& writes;
  NameAgreement& name_agreement;
};

/// The steps that all changes share. Transaction puts them in order. The functions that are not
/// const may suspend.
class TransactionBase {
 public:
  TransactionBase(Engine& engine, Call& call, ChangeType type)
      : group_(engine.group),
        locks_(engine.locks),
        replicas_(engine.replicas),
        pending_heal_(engine.pending_heal),
        clean_(engine.clean),
        writes_(engine.writes),
        name_agreement_(engine.name_agreement),
        call_(call),
        type_(type) {}

 protected:
  // --- Locks -------------------------------------------------------------------------------------

  /// Returns the children that are up, if they suffice for a change.
  Result<ChildSet> may_begin();
  /// Finds out which of the children in `up` are stale, before the objects are locked.
  Result<Void> assess_replicas(const std::vector<Lockee>& lockees, ChildSet up);
  /// Heals a directory that is to be removed, until a quorum can tell whether it is empty.
  /// Suspends.
  void heal_removed_directory(const InodePtr& directory);
  /// New bricks can be the majority, and lack what the caller has not looked up since they were
  /// added. Returns whether the change is worth another attempt. Suspends.
  bool heal_prerequisites(const std::vector<Loc>& prerequisites);
  Result<Void> lock(std::vector<Lockee> lockees);
  /// Marks the objects dirty, and blames the absent children.
  Result<Void> pre_op();
  void release_locks();

  // --- Members and good replicas -----------------------------------------------------------------

  /// The children that hold every lock and have every change made under them.
  ChildSet members() const;
  bool is_quorum(ChildSet children) const;
  bool is_sole_holder(ChildSet children) const;
  /// The child that has the vote is a majority by itself.
  std::size_t voters() const { return group_.quorum().is_arbitrated() ? 1 : group_.size(); }
  /// A member can be lost while this waits for the vote.
  bool seek_quorum(ChildSet children);
  /// A child that dropped out of one lock is excluded from the others too.
  void agree_on_members();
  /// The children with a good replica, as far as is known.
  ChildSet good_of(const EagerLocks::LockRef& ref) const;
  /// The children that are good for every locked inode.
  ChildSet good() const;
  /// Whether a good replica of each locked inode has the change. Each may have its only good
  /// replica on a different child.
  bool is_on_good_replicas(ChildSet done) const;
  /// A child that was stale at the last assessment may have been healed long ago.
  /// cost  0, or 1 round trip for each locked inode if the answer depends on such a child
  bool has_good_replica(ChildSet children);
  /// Whether the children in `done` permitted the change only because they have missed a change of
  /// mode, owner or ACL. A good replica must remain among those that denied it.
  /// cost  0 unless the children disagree; then 1 round trip for each locked inode
  bool is_rightly_denied(ChildSet denied, ChildSet done);
  /// Whether the children in `ok` have accepted a change of names only because they are stale.
  /// cost  0, or 1 round trip for each locked directory
  bool have_missed_names(ChildSet ok, ChildSet refusers);
  /// As good(), by what the bricks say now. cost  1 round trip for each locked inode
  ChildSet assess_again();
  void forget_what_is_readable();
  /// Makes assess_replicas() assess and heal the objects of which no member has a good replica.
  void forget_outdated_assessments();
  /// Excludes the children with a stale replica of a directory that is removed, because they cannot
  /// tell whether it is empty. If the quorum needs them, they must agree with the good replicas.
  /// cost  0, or 1 round trip if a child is down or seems stale, since blame may have changed
  /// errors  notconn: no quorum is left
  Result<Void> exclude_stale_for_rmdir();
  /// If too few children are known to be good, checks that a quorum has the name. Otherwise the
  /// removal could be neither completed nor rolled back. After an interrupted change, good replicas
  /// may differ too, and a rename would move another object on each.
  /// cost  0, or 1 round trip.
  /// errors  notconn: too few have it
  Result<Void> find_name_to_remove(const Loc& name, bool is_rename);

  // --- Blame -------------------------------------------------------------------------------------

  /// Blames the children for the change, and excludes them from it.
  /// errors  notconn: no quorum is left · io: no good replica is left
  Result<Void> leave_out(ChildSet children);
  /// The first step of blaming the children that are `behind` on those that are `ok`. Returns
  /// whether any child has yet to be blamed.
  Result<bool> exclude_failed(ChildSet ok, ChildSet behind);
  /// The last step. `needs_blame` is the result of the first.
  Result<Void> blame_failed(ChildSet ok, ChildSet behind, bool needs_blame);
  /// Blames the `others` for a change that has been given up, on the children that `refused` it.
  /// Returns false if the outcome stays in doubt.
  bool blame_overruled(ChildSet others, ChildSet refused);
  void leave_in_doubt();
  /// A granular heal examines only indexed names, and none are indexed while all children are up.
  Result<Void> record_names();
  static Result<Void> record_names(EagerLocks::LockRef& ref);
  /// Records which children could not restore the change if the others lost it before a sync.
  void record_missed_change(ChildSet done);

  Group& group_;
  EagerLocks& locks_;
  GoodReplicas& replicas_;
  ChildSet& pending_heal_;
  const ChildSet& clean_;
  WriteSender& writes_;
  NameAgreement& name_agreement_;
  Call& call_;
  const ChangeType type_;
  std::vector<EagerLocks::LockRef> refs_;
  std::optional<SetattrWithLock> with_lock_;
  ChildSet behind_;                  ///< The children that were stale at the last assessment.
  bool ends_locks_ = false;          ///< The post-op must not be delayed.
  bool lacks_good_replica_ = false;  ///< See forget_outdated_assessments().
  bool is_sent_ = false;  ///< Until the change itself is sent, it cannot have taken effect.
};

}  // namespace ashlar::replicate
