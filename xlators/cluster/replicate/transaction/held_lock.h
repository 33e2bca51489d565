// A replicate lock, with the pre-op, blame and post-op of the changes under it.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "xlators/cluster/common/lock/eager_lock_table.h"
#include "xlators/cluster/common/lock/setattr_with_lock.h"
#include "xlators/cluster/replicate/group.h"

namespace ashlar::replicate {

class GoodReplicas;

/// This client's lock on data, metadata or entries of an inode, from lock to unlock. It sets the
/// dirty xattr before changes (pre-op) and clears it afterwards (post-op). An eager lock serves
/// many changes, which then share one pre-op and one post-op.
///
/// Promise  a member that may lack a change is blamed on a quorum before fail() returns. The dirty
///          xattr is cleared only when every member has every change, on disk if the options
///          require it.
class HeldLock : public SharedLock {
 public:
  struct Plan {
    bool is_eager = false;     ///< Kept for further changes.
    bool gives_up = false;     ///< Fail on contention instead of waiting.
    bool is_for_open = false;  ///< Taken with an open, before any change needed it.
  };
  HeldLock(Group& group, GoodReplicas& replicas, BrickLock lock, Plan plan);

  // --- Operations, in calling order --------------------------------------------------------------

  /// Locks. For data, Ashlar bricks do the pre-op in the same message. `change` is sent with
  /// the lock, if it is not null.
  /// cost  1 round trip, more with contention. Suspends.
  /// errors  again: contention, with `gives_up` · notconn: no quorum · stale: the object is gone ·
  ///         the bricks'
  Result<Void> begin(SetattrWithLock* change = nullptr);
  /// Replaces begin() for a new file: adds the lock and the pre-op to `op`. All bricks must have
  /// ChildGroup::Child::supports_compound.
  void request_with_create(Create& op);
  /// Takes over the locks from the answers to that CREATE. Unless every child is a member, the
  /// caller must call end().
  void adopt_created(const Answers<Create>& answers);
  /// Replace begin() for the attributes of a new file, or the entries of a new directory: the first
  /// adds the lock to the request, and the second takes it over from the children that granted it.
  void request_first(Dict& xdata);
  void adopt_first(ChildSet granted);
  /// As adopt_first(), for a directory that existed before the request.
  void adopt(ChildSet granted);
  /// The file may be unlinked, and reachable only through an fd.
  void expect_unlinked() { may_be_unlinked_ = true; }
  /// Sends the RMDIR of the locked directory. A brick that removes the directory also releases the
  /// lock, which is then closed.
  /// cost  1 round trip. Suspends.
  Answers<Rmdir> send_rmdir(ChildSet targets, Call& call, Rmdir op);
  /// Sets the dirty xattr and blames absent children, as far as that is needed. Returns true if it
  /// also added `names` to the index of changed names, which is not needed while all children are
  /// up.
  /// cost  0; 1 round trip if the dirty xattr must be set; 2 if a child is down. Suspends.
  /// errors  notconn: no quorum · stale: the object is gone · io: no member is good
  Result<bool> pre_op(const std::vector<std::string>& names);
  /// Whether another client's change was interrupted here, so that unblamed replicas may differ.
  /// cost  0, or 1 round trip the first time. Suspends.
  bool finds_doubt();
  /// As finds_doubt(), from what the bricks have reported so far. Does not suspend.
  bool has_found_doubt() const { return has_found_doubt_; }
  /// Adds the names of a change that a child missed to the index of changed names, if pre_op() did
  /// not.
  /// cost  1 round trip for each name with granular entry heal. Suspends.
  /// errors  notconn: as fail()
  Result<Void> record_names(const std::vector<std::string>& names);
  /// Blames `children`, which missed a change, on all members.
  /// cost  1 round trip. Suspends. errors  notconn: no quorum is left, and the outcome is unknown
  Result<Void> fail(ChildSet children);
  /// Removes the children from the members and closes the lock, without blaming them.
  void exclude(ChildSet children);
  /// These children were blamed after the counters were read with the lock. They take part in
  /// changes, but their replicas are not good.
  void distrust(ChildSet children);
  /// Leaves the object dirty, because it is unknown which children have a change.
  /// cost  0 or 1 round trip. Suspends.
  void leave_in_doubt();
  /// Lets the post-op also release `other`, a lock on the same file, if that is idle by then.
  void end_together_with(const std::shared_ptr<HeldLock>& other) { second_ = other; }
  /// Syncs, clears the dirty xattr, and unlocks.
  /// cost  1 to 3 round trips. Suspends.
  void end();

  // --- State -------------------------------------------------------------------------------------

  ChangeType type() const { return lock_.extent.type; }
  const BrickLock& lock() const { return lock_; }
  bool is_eager() const { return plan_.is_eager; }
  bool is_for_open() const { return plan_.is_for_open; }
  /// The children that still hold the lock and have every change made under it.
  ChildSet members() const;
  /// Whether some child is not a member and is not blamed yet.
  bool has_unblamed() const { return !(group_.all() - members() - blamed_).empty(); }
  /// The members that no changelog blames; nothing if the changelogs were not read.
  std::optional<ChildSet> good() const { return good_; }
  /// The children whose dirty xattr includes a count of this lock.
  ChildSet dirty_on() const { return dirty_on_; }
  Nanos began_at() const { return began_at_; }

  /// Records that a change took effect on some child.
  void record_change() { has_changes_ = true; }
  bool has_changes() const { return has_changes_; }
  /// Records that written data is not on disk yet; `fd` is needed to sync it.
  void set_unsynced(const FdPtr& fd);
  void set_synced() { is_unsynced_ = false; }
  /// Whether end() would sync the file.
  bool needs_sync() const { return is_unsynced_ && group_.options().ensure_durability; }

 private:
  void prepare_request();
  bool needs_pre_op() const;
  bool indexes_names() const;
  Result<Void> check_quorum() const;
  Result<Void> check_there(ChildSet lacking) const;
  Result<Void> check_pre_op(const Answers<Xattrop>& answers) const;
  Result<Void> check_good() const;
  Answers<Xattrop> xattrop(ChildSet targets, const Dict& counters, const Dict& xdata,
                           bool is_last = false);
  ChildSet add_names(ChildSet targets, std::span<const std::string> names);
  Result<Void> blame_outsiders();
  void sync();
  void record_refusals(const Answers<Xattrop>& answers);
  void post_op();
  Answers<Xattrop> send_last(ChildSet targets, const Dict& counters, Dict xdata);
  void learn(const Answers<Xattrop>& answers, std::uint32_t own_dirty);
  void apply_new_blame(const Answers<Xattrop>& answers);

  Group& group_;
  GoodReplicas& replicas_;
  const Plan plan_;
  Sessions sessions_{};
  ChildSet locked_;
  ChildSet released_;  // the part of `locked_` that has unlocked together with an RMDIR
  ChildSet failed_;
  ChildSet refusing_;  // could not change their counters because of `refusal_`, a disk error
  Error refusal_;
  Nanos began_at_{0};
  bool may_be_unlinked_ = false;

  Answers<Xattrop> pre_op_replies_;  // kept until pre_op() has evaluated them
  Mutex xattrop_mutex_;              // serializes the xattrops that other changes depend on
  ChildSet dirty_on_;                // the children with this lock's dirty count
  ChildSet blamed_;                  // blamed under this lock
  ChildSet lacking_;                 // could not change their counters because the object is gone
  ChildSet absent_;                  // the part of `blamed_` that was blamed before any change
  std::vector<std::string> names_;   // added to the bricks' index of changed names
  std::optional<ChildSet> good_;
  ChildSet distrusted_;
  std::weak_ptr<HeldLock> second_;
  bool had_pending_ = false;  // the changelogs had blame when this lock first read them
  bool has_found_doubt_ = false;
  bool has_changes_ = false;
  bool has_unindexed_name_ = false;  // no child has added it to the index of changed names
  bool is_in_doubt_ = false;
  bool is_unsynced_ = false;
};

using HeldLockPtr = std::shared_ptr<HeldLock>;

}  // namespace ashlar::replicate
