// A disperse lock, with the pre-op, version updates and post-op of the changes under it.
#pragma once

#include <list>
#include <memory>
#include <vector>

#include "xlators/cluster/common/lock/eager_lock_table.h"
#include "xlators/cluster/common/lock/setattr_with_lock.h"
#include "xlators/cluster/disperse/ec_xattrs.h"
#include "xlators/cluster/disperse/fragment.h"
#include "xlators/cluster/disperse/group.h"

namespace ashlar::disperse {

struct QueuedWrite;

/// This client's lock on an inode, from lock to unlock. It tracks the members: the bricks that hold
/// the lock and have every change. The lock is exclusive unless is_shared() says otherwise.
///
/// Promise  before a change that some brick lacks is acknowledged, the version is higher on all
///          bricks that have it. Before the first write, and before any change that some brick will
///          miss, the bricks set the dirty counter; it is cleared only when every brick has every
///          change. The members' fragments match their version, also after a power loss, and can be
///          rolled back to the last sync.
class HeldLock : public SharedLock {
 public:
  HeldLock(Group& group, const InodePtr& inode, const FdPtr& fd, const Call& caller);

  // --- Operations, in calling order --------------------------------------------------------------

  /// Locks, and reads the bricks' versions. With `writes`, also sets the dirty counter. Bricks that
  /// lack the object hold no lock. `change` is sent with the lock, if it is not null.
  /// cost  1 round trip; more with contention or GlusterFS bricks. Suspends.
  /// errors  notconn: too few bricks are up · io: too few are consistent · noent, stale: it is gone
  Result<Void> begin(bool writes, SetattrWithLock* change = nullptr);
  /// Makes begin(false) take a lock that other readers can hold too, unless the file must be
  /// repaired or synced first. Under such a lock, the caller may only read and report damage.
  void prefer_shared() { lock_.extent.is_shared = true; }
  /// begin() fails with EIO instead of rolling back a file that one of these bricks has removed,
  /// because heal will complete the removal. By default every brick counts.
  void set_witnesses(ChildSet bricks) { witnesses_ = bricks; }
  /// Lets begin() accept the fragments of a file that it cannot roll back, provided that all bricks
  /// are up. Only an administrator may ask for this, because the file can then contain garbage.
  void permit_accepting_fragments() { may_accept_fragments_ = true; }
  bool has_accepted_fragments() const { return has_accepted_fragments_; }
  /// Replaces begin(true) for a new file: adds the lock and the pre-op to `op`. All bricks must be
  /// in Group::atomic_writers().
  void request_with_create(Create& op);
  /// Takes over the locks from the answers to that CREATE. If a child did not grant one, undoes the
  /// locks and the pre-op, and returns false.
  /// cost  0; 1 round trip when some child does not take part. Suspends.
  bool adopt_created(const Answers<Create>& answers, const Create& op);
  /// Replace begin(false) for a new directory: the first adds the lock to `op`, and the second
  /// takes it over. Unless every child has granted it, the caller must call end().
  void request_with_mkdir(Mkdir& op);
  void adopt_new_directory(ChildSet granted);
  /// The pre-op of a write, unless begin() has done it.
  /// cost  0, or 1 round trip. Suspends.
  Result<Void> prepare_writes();
  /// The pre-op of a change of entries or attributes.
  /// cost  0, or 1 round trip while a brick is down, or for the first change ever. Suspends.
  /// errors  notconn: too few bricks are left
  Result<Void> prepare(ChangeType type);
  /// Records that exactly `done` have a change, so that all other bricks are behind.
  /// cost  0, or 1 round trip if a brick was lost since prepare(). Suspends.
  /// errors  notconn: too few bricks have the change, and its outcome is unknown
  Result<Void> confirm(ChildSet done, ChangeType type);
  /// Removes the children from the members, and closes the lock.
  void exclude(ChildSet children);
  /// Leaves the object dirty for heal, because it is unknown which bricks have a change.
  /// cost  0 or 1 round trip. Suspends.
  void leave_in_doubt(ChangeType type);
  /// Stores the size on bricks without atomic writes.
  /// cost  0 or 1 round trip. Suspends. errors  notconn: too few bricks stored it
  Result<Void> store_size();
  /// Clears the dirty counters if every brick has every change, and unlocks.
  /// cost  1 round trip, with bricks of GlusterFS 2. Suspends.
  void end();
  /// As end(), after a heal. Also clears the dirty counts that begin() found, in each word that is
  /// not zero in `kinds`.
  /// cost  1 round trip, with GlusterFS bricks 2. Suspends. errors  notconn: a brick did not clear
  ///       them
  Result<Void> end_healed(const Counters& kinds);
  /// Whether a write or another change under this lock has left undo records on the bricks.
  bool has_changes() const { return leaves_records_; }
  /// Whether end() begins with a sync. Bricks can drop their undo logs only when a later state is
  /// durable.
  bool needs_sync() const { return has_undo_log_ && !is_in_doubt_; }

  /// Whether the lock is on a regular file, and no write has used it.
  bool is_for_reading() const { return !is_dir() && dirty_added_.data == 0 && !leaves_records_; }
  Nanos granted_at() const { return granted_at_; }

  // --- State -------------------------------------------------------------------------------------

  /// The bricks that hold the lock and have every change.
  ChildSet members() const { return group_.same_session(members_ - failed_, sessions_); }
  /// The bricks that heal is rebuilding. They receive writes, but do not count for the quorum.
  ChildSet healing() const { return group_.same_session(healing_ - failed_, sessions_); }
  bool is_complete() const { return members() == group_.all(); }
  /// Whether an entry change was interrupted, now or earlier. Members may then differ despite equal
  /// versions.
  bool has_doubt() const {
    return is_in_doubt_ ||
           std::ranges::any_of(seen_, [](const EcXattrs& one) { return one.dirty.data != 0; });
  }
  /// Whether an earlier change may have been interrupted, so that members may differ in attributes.
  bool has_found_dirty() const { return has_found_dirty_; }
  /// Whether a member has dropped out since begin().
  bool has_lost_members() const { return members() != members_; }
  /// The bricks that hold the lock, up to date or not. xattrs_of() gives the xattrs that they
  /// reported.
  ChildSet locked() const { return group_.same_session(locked_, sessions_); }
  const EcXattrs& xattrs_of(std::size_t child) const { return seen_[child]; }
  /// The bricks that can roll back their last change.
  ChildSet with_undo_record() const { return with_undo_record_; }
  /// The bricks that reported their xattrs. Valid even if begin() failed because too few agreed.
  ChildSet answered() const { return answered_; }
  const Counters& version() const { return version_; }
  std::uint64_t size() const { return size_; }
  /// Whether all members support atomic writes.
  bool has_atomic_writes() const { return has_atomic_writes_; }
  /// Whether the fragments may extend beyond the file, because a writer died before truncating
  /// them.
  bool has_stale_tail() const { return has_stale_tail_; }

  // --- Writing ----------------------------------------------------------------------------------

  /// The amount that the next atomic write adds to the data version. The first is random, so that
  /// an interrupted write from the same version cannot have reached the same result.
  std::uint64_t next_step();
  /// Records a write that `done` have, after which the file has `size` bytes.
  void wrote(ChildSet done, std::uint64_t size, std::uint64_t step);
  /// Records a new size without a write. store_size() sends it to the bricks.
  void resized(std::uint64_t size) { size_ = size; }
  void set_stale_tail() { has_stale_tail_ = true; }
  void clear_stale_tail() { has_stale_tail_ = false; }
  /// Rolls back an atomic write that only `done`, too few bricks, have. Needs `stepping`.
  /// cost  1 round trip. Suspends. errors  io: a brick could not roll back
  Result<Void> roll_back_write(ChildSet done, std::uint64_t step);
  /// Makes the last change final although one of its targets may lack it. This must precede its
  /// acknowledgment, because the next lock holder may otherwise roll it back.
  /// cost  1 round trip. Suspends. errors  notconn: too few members have recorded that
  Result<Void> keep_last_change();
  /// Excludes bricks on which a failed write has left some of its data.
  /// cost  0 or 1 round trip. Suspends.
  void exclude_torn(ChildSet children, const Error& error);
  /// A cache of the stripes that were last written in part, the latest first.
  struct Stripe {
    std::uint64_t offset;
    IoBuf data;
  };
  std::list<Stripe> stripes;
  /// Held during a change of the data. Changes run one at a time, so that a brick that misses one
  /// is behind.
  Mutex writing;
  /// Held from sending an atomic write or a version bump until its outcome is recorded. A brick can
  /// roll back only its last change, so only one may be in doubt. No other mutex is taken under it.
  Mutex stepping;
  /// The writes that GroupCommit is sending or has yet to send, the oldest first.
  std::vector<QueuedWrite*> queued_writes;

  // --- Durability (sync.cc); the caller holds `writing` ------------------------------------------

  /// Makes the file durable on the members, with its version and size. A member that fails is
  /// behind from then on.
  /// cost  1 round trip; 2 after writes on older bricks, 3 when a member fails. Suspends.
  /// errors  the bricks', when fewer than are needed succeed; unsynced writes are then rolled back
  Result<Fsync::Reply> sync(Call& call, const FdPtr& fd);
  /// As sync(), but fails with notconn if the remaining members are no quorum.
  Result<Fsync::Reply> sync_on_quorum(Call& call, const FdPtr& fd);
  /// A sync that no application has asked for. A disk error is also kept for the next fsync.
  Result<Void> sync_internally();
  /// Must precede the end of a data heal. A rebuilt fragment cannot be rolled back, so the others
  /// must not need a rollback either. cost  0, or that of sync() after recent writes. Suspends.
  Result<Void> sync_cached_writes();
  /// As sync_on_quorum(), with exclude_unsynced_attributes().
  Result<Fsync::Reply> sync_with_attributes(Call& call, const FdPtr& fd);
  /// A change of attributes on all bricks raises no version. A brick that misses the next sync can
  /// lose that change, so this leaves it behind. Returns whether there is a new version to sync.
  /// cost  0, or 2 round trips for each lock while a brick is down. Suspends.
  /// errors  as prepare(), but a full disk is no obstacle
  Result<bool> exclude_unsynced_attributes();
  /// Returns the state to which the bricks must be able to roll back after a write whose lowest
  /// fragment offset is `offset`.
  /// cost  0, or that of sync() when there is no such state or it is old. Suspends.
  Result<std::optional<SyncPoint>> base_for_write(std::uint64_t offset, std::uint64_t bytes,
                                                  std::uint64_t new_size);
  /// Must precede a truncation of the fragments to `length`.
  /// cost  0, or that of sync() if synced bytes go. Suspends.
  Result<Void> prepare_truncate(std::uint64_t length);

  // --- Damage -----------------------------------------------------------------------------------

  /// Bricks whose fragment is short, or may not be what its version says. They are no members.
  ChildSet damaged() const { return damaged_; }
  /// Bricks on which a read has failed. They stay members, because other parts may be needed.
  ChildSet unreadable() const { return unreadable_; }
  /// Marks the fragment for heal. cost  1 or 2 round trips, once. Suspends.
  void report_unreadable(std::size_t child);
  /// Lists the object for heal, unless it is listed. cost  0 or 1 round trip. Suspends.
  void request_heal(ChangeType type);
  /// Fragments that are suspect after a power loss stay out of use until heal or a rollback has
  /// repaired them, even when their brick is verified.
  /// cost  0 or 1 round trip. Suspends.
  /// errors  the bricks'
  Result<Void> mark_suspects();
  /// As mark_suspects(), for fragments that a comparison has found inconsistent. They can be rolled
  /// back only if their bricks may have lost the writes, and otherwise keep their data.
  Result<Void> mark_inconsistent(ChildSet children);

  bool has_compared_counters = false;  ///< See check_counters() in attributes.cc.

 private:
  friend class RmdirUnlock;

  struct Replies;
  bool is_dir() const { return lock_.inode->is_dir(); }
  Answers<Xattrop> xattrop(ChildSet targets, const Dict& counters, const Dict& xdata,
                           bool is_last = false);
  void add_dirty(ChildSet children, const Counters& dirty);
  Dict query_counters(const Counters& dirty) const;
  Result<Void> look(const Counters& dirty, Answers<Xattrop> answers);
  Replies read_answers(const Answers<Xattrop>& answers);
  void admit_new_object();
  void admit(ChildSet members, const Replies& seen);
  bool is_unacknowledged(ChildSet newest, const Replies& seen) const;
  bool roll_back_last_change(const Replies& seen);
  Answers<Setxattr> send_roll_back(ChildSet targets, const Counters& version);
  bool needs_version_bump(ChangeType type) const;
  Result<Void> bump_version(ChangeType type);

  // sync.cc
  SyncPoint current_point() const { return point_of(version_.data, size_); }
  SyncPoint point_of(std::uint64_t version, std::uint64_t size) const;
  FdPtr own_fd() const;
  Answers<Fxattrop> request(ChildSet targets, const Dict& xdata, const Counters& dirty = {});
  void find_base();
  Dict sync_request() const;
  Result<Void> record_sync(Call& call, const FdPtr& fd);
  Result<Void> mark_failed(ChildSet children);
  void detect_rollback();
  ledger::Account& account() const { return group_.account(*lock_.inode); }
  void record_failed_sync(const Answers<Fsync>& answers);
  void withdraw_marks(ChildSet children);

  // recovery.cc
  ChildSet sound() const;
  ChildSet unknown() const;
  ChildSet without_earlier_state() const;
  std::uint64_t highest_data_version() const;
  SyncPoint claim_of(std::size_t child) const;
  bool may_be_completed(const SyncPoint& point) const;
  bool has_failed_on_a_target(const Fragment& holder, const SyncPoint& point) const;
  std::optional<SyncPoint> choose_rollback() const;
  ChildSet able_to_reach(const SyncPoint& point) const;
  bool roll_back(ChildSet lacking);
  bool accept_fragments(ChildSet lacking);
  void reset_fragments(ChildSet children, const SyncPoint& target);

  // align_versions.cc
  bool align_versions();
  bool align_attributes(ChildSet with_same_data, const Answers<Lookup>& found);
  bool align_entries();
  ChildSet with_every_synced_change(const Answers<Lookup>& found,
                                    std::uint64_t Counters::* word) const;
  ChildSet with_empty_directory() const;
  ChildSet with_synced_entries(const Answers<Lookup>& found, ChildSet newest,
                               std::uint64_t Counters::* word) const;
  bool mark_outdated(ChildSet bricks);
  bool give_common_version(ChildSet bricks, const Answers<Lookup>& found, ChildSet sources,
                           const Counters& common);

  Group& group_;
  Sessions sessions_{};
  ChildSet locked_, answered_, members_, healing_, failed_, with_undo_record_;
  ChildSet lacking_, damaged_, unreadable_;
  std::vector<EcXattrs> seen_;
  std::vector<Fragment> fragments_;

  Mutex xattrop_mutex_;   // serializes the xattrops that other fops depend on
  Counters version_;      // of the members
  Counters dirty_added_;  // what this lock has added to the bricks' dirty counters
  ChildSet behind_data_, behind_metadata_;  // members have a higher version than these
  std::uint64_t size_ = 0, stored_size_ = 0;
  bool has_atomic_writes_ = false;
  bool has_stale_tail_ = false;
  bool has_found_dirty_ = false;
  bool has_written_ = false;      // an atomic write has used the random step
  bool has_failed_step_ = false;  // a write or a version bump has not reached a quorum
  Nanos granted_at_ = group_.lane().now();
  bool leaves_records_ = false;  // the bricks keep an undo record of the last change
  bool is_in_doubt_ = false;
  bool may_accept_fragments_ = false, has_accepted_fragments_ = false;
  ChildSet witnesses_ = group_.all();

  std::optional<SyncPoint> base_;        // durable on all members
  std::optional<Nanos> unsynced_since_;  // the first write after base_
  bool is_synced_ = false;               // members are marked as synced in the current state
  bool has_incomplete_marks_ = false;    // that sync had a target which may lack it
  bool has_outdated_marks_ = false;      // a member's mark may say that another is left behind
  bool has_undo_log_ = false;            // a write since base_ has replaced synced bytes
};

using HeldLockPtr = std::shared_ptr<HeldLock>;

}  // namespace ashlar::disperse
