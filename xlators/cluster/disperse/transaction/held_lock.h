#pragma once

#include <list>
#include <memory>

#include "xlators/cluster/common/lock/eager_lock_table.h"
#include "xlators/cluster/disperse/ec_xattrs.h"
#include "xlators/cluster/disperse/fragment.h"
#include "xlators/cluster/disperse/group.h"

namespace ashlar::disperse {

/// The time for which this client has an inode for itself: locks it, learns which bricks have every
/// change of it, lets changes through, and unlocks.
///
/// Promise  before a change is answered that some brick lacks, the version is higher on all that have
///          it: whoever looks next knows who is behind. Before the first write, and before any change
///          that some brick will lack, the bricks note the object for heal; the note goes when every
///          brick has everything. Members' fragments are what their version says, also after a power
///          loss, and can return to the state of the last sync.
class HeldLock : public SharedLock {
 public:
  HeldLock(Group& group, const InodePtr& inode, const FdPtr& fd, const Call& caller);

  // --- In this order ----------------------------------------------------------------------------

  /// Locks, and asks what the bricks have. `writes`: data is about to be written. Bricks that lack the
  /// object hold no lock.
  /// cost  1 round trip, with contention or bricks of GlusterFS more. Suspends.
  /// errors  notconn: too few bricks are up · io: too few fit together · noent, stale: it is gone
  Result<Void> begin(bool writes);
  /// As begin(), to write, for a file that `op` makes: asks for lock and mark there. The bricks must know how, see
  /// Group::atomic_writers(). cost  none
  void request_with_create(Create& op);
  /// What came of it. False when some child does not take part: then nothing is locked or marked any more.
  /// cost  none; 1 round trip when some child does not take part. Suspends.
  bool adopt_created(const Answers<Create>& answers, const Create& op);
  /// Before data is written, if begin() did not know of it. cost  0, or 1 round trip. Suspends.
  Result<Void> prepare_writes();
  /// Before names or attributes change.
  /// cost  0, or 1 round trip while a brick is away, or for the first change ever. Suspends.
  /// errors  notconn: too few bricks are left
  Result<Void> prepare(ChangeType type);
  /// These, and no others, have a change that was made: sees to it that all others are behind.
  /// cost  0, or 1 round trip when a brick was lost since prepare(). Suspends.
  /// errors  notconn: too few have it; then nothing is sure
  Result<Void> confirm(ChildSet done, ChangeType type);
  /// These take no part any more.
  void exclude(ChildSet children);
  /// Nobody knows who has the change: heal must look. cost  0 or 1 round trip. Suspends.
  void leave_in_doubt(ChangeType type);
  /// Tells bricks that have no whole writes the size. cost  0 or 1 round trip. Suspends.
  /// errors  notconn: too few know it
  Result<Void> store_size();
  /// Takes the note for heal away, if it may go, and unlocks.
  /// cost  1 round trip, with bricks of GlusterFS 2. Suspends.
  void end();
  /// As end(), when heal is done with it: takes the marks of both kinds away that were there when it began, where `kinds` is
  /// not 0. cost  1 round trip, with bricks of GlusterFS 2. Suspends. errors  notconn: a brick did not hear it
  Result<Void> end_healed(const Counters& kinds);
  /// It was there for data that was written, or for a change that bricks remember.
  bool has_changes() const { return leaves_records_; }

  // --- What is known ----------------------------------------------------------------------------

  /// Those that hold the lock and have every change.
  ChildSet members() const { return group_.same_session(members_ - failed_, sessions_); }
  /// Those that heal fills just now: they get data, and do not count.
  ChildSet healing() const { return group_.same_session(healing_ - failed_, sessions_); }
  bool is_complete() const { return members() == group_.all(); }
  /// A change of names was cut short, now or before: members may differ though their versions do not.
  bool has_doubt() const {
    return is_in_doubt_ ||
           std::ranges::any_of(seen_, [](const EcXattrs& one) { return one.dirty.data != 0; });
  }
  /// A change may have been cut short before this began: members may differ in attributes.
  bool has_found_dirty() const { return has_found_dirty_; }
  /// Some missed a change.
  bool has_lost_members() const { return members() != members_; }
  /// Those that hold the lock, whatever they have, and what each of them had when it began.
  ChildSet locked() const { return group_.same_session(locked_, sessions_); }
  const EcXattrs& xattrs_of(std::size_t child) const { return seen_[child]; }
  /// Those that can take their last change back.
  ChildSet with_undo_record() const { return with_undo_record_; }
  /// Those that said what they have, also when too few of them fit together for it to begin.
  ChildSet answered() const { return answered_; }
  const Counters& version() const { return version_; }
  std::uint64_t size() const { return size_; }
  /// Members do whole writes.
  bool has_atomic_writes() const { return has_atomic_writes_; }
  /// A writer went before it had cut what a file no longer has off the fragments.
  bool has_stale_tail() const { return has_stale_tail_; }

  // --- Writing ----------------------------------------------------------------------------------

  /// What the next whole write adds to the data version. Others that began at the same version, and
  /// never got to an end, must not arrive at the same one.
  std::uint64_t next_step();
  /// `done` have a write that made the file this long.
  void wrote(ChildSet done, std::uint64_t size, std::uint64_t step);
  /// Data changed without a write of its own: the size is told by store_size() where nobody else does.
  void resized(std::uint64_t size) { size_ = size; }
  void clear_stale_tail() { has_stale_tail_ = false; }
  /// A whole write that only `done` have, too few, never was.
  /// cost  1 round trip. Suspends. errors  io: it could not be taken back everywhere
  Result<Void> roll_back_write(ChildSet done, std::uint64_t step);
  /// The stripes that were written in part last, whole; the latest first.
  struct Stripe {
    std::uint64_t offset;
    IoBuf data;
  };
  std::list<Stripe> stripes;
  /// Held while data is written: one write after the other, so that a brick that misses one is behind.
  Mutex writing;

  // --- Durability (tenure_sync.cc); the caller holds `writing` ----------------------------------

  /// Makes the file durable on the members, with its version and size. A member that fails is behind
  /// from then on. cost  2 round trips, 1 if nothing was written since the last sync. Suspends.
  /// errors  the bricks', when fewer than are needed succeed; unsynced writes are then rolled back
  Result<Fsync::Reply> sync(Call& call, const FdPtr& fd);
  /// Before a write at `offset` of the fragments: the state to which bricks must be able to roll back.
  /// cost  0, or that of sync() when there is no such state or it is old. Suspends.
  Result<std::optional<SyncPoint>> base_for_write(std::uint64_t offset, std::uint64_t bytes,
                                                  std::uint64_t new_size);
  /// Before fragments are cut to `length`. cost  0, or that of sync() if synced bytes go. Suspends.
  Result<Void> prepare_truncate(std::uint64_t length);
  /// Returns, once, the error of a sync that no application asked for.
  std::optional<Error> take_sync_error() { return std::exchange(sync_error_, std::nullopt); }

  // --- Damage -----------------------------------------------------------------------------------

  /// Bricks whose fragment is short, or may not be what its version says. They are no members.
  ChildSet damaged() const { return damaged_; }
  /// Bricks on which a read has failed. They stay members, because other parts may be needed.
  ChildSet unreadable() const { return unreadable_; }
  /// Marks the fragment for heal. cost  1 or 2 round trips, once. Suspends.
  void report_unreadable(std::size_t child);
  /// Lists the object for heal, unless it is listed. cost  0 or 1 round trip. Suspends.
  void request_heal(ChangeType type);
  /// Fragments that are suspect after a power loss stay out of use until heal or a rollback has repaired
  /// them, even when their brick is verified. cost  0 or 1 round trip. Suspends. errors  the bricks'
  Result<Void> mark_suspects();
  /// As mark_suspects(), for fragments that no rollback can repair.
  Result<Void> mark_unrecoverable(ChildSet children);

  bool has_compared_counters = false;  ///< See check_counters() in attributes.cc.

 private:
  struct Replies;
  bool is_dir() const { return lock_.inode->is_dir(); }
  Answers<Xattrop> xattrop(ChildSet targets, const Dict& counters, const Dict& xdata,
                           bool is_last = false);
  Dict query_counters(const Counters& dirty) const;
  Result<Void> look(const Counters& dirty, Answers<Xattrop> answers);
  Replies read_answers(const Answers<Xattrop>& answers);
  void admit(ChildSet members, const Replies& seen);
  bool roll_back_last_change(const Replies& seen);
  ChildSet send_roll_back(ChildSet targets, const Counters& version);
  bool needs_version_bump(ChangeType type) const;
  Result<Void> bump_version(ChangeType type);

  // tenure_sync.cc
  SyncPoint current_point() const { return point_of(version_.data, size_); }
  SyncPoint point_of(std::uint64_t version, std::uint64_t size) const;
  FdPtr own_fd() const;
  Answers<Fxattrop> request(ChildSet targets, const Dict& xdata, const Counters& dirty = {});
  void find_base();
  Result<Void> sync_internally();
  Result<Void> record_sync(Call& call, const FdPtr& fd);
  Result<Void> mark_failed(ChildSet children);
  void record_failed_sync(const Answers<Fsync>& answers);

  // tenure_recovery.cc
  ChildSet sound() const;
  ChildSet unknown() const;
  std::uint64_t highest_data_version() const;
  bool roll_forward();
  std::optional<SyncPoint> choose_rollback() const;
  ChildSet able_to_reach(const SyncPoint& point) const;
  bool roll_back();
  bool align_versions();

  Group& group_;
  Sessions sessions_{};
  ChildSet locked_, answered_, members_, healing_, failed_, with_undo_record_;
  ChildSet lacking_, damaged_, unreadable_;
  std::vector<EcXattrs> seen_;
  std::vector<Fragment> fragments_;

  Mutex xattrop_mutex_;                     // one xattrop that others must wait for at a time
  Counters version_;                        // of members
  Counters dirty_added_;                    // what we added to the bricks' dirty counters
  ChildSet behind_data_, behind_metadata_;  // members have a higher version than these
  std::uint64_t size_ = 0, stored_size_ = 0;
  bool has_atomic_writes_ = false;
  bool has_stale_tail_ = false;
  bool has_found_dirty_ = false;
  bool has_written_ = false;     // data, by whole writes
  bool leaves_records_ = false;  // bricks remember how to take the last change back
  bool is_in_doubt_ = false;

  std::optional<SyncPoint> base_;        // durable on all members
  std::optional<Nanos> unsynced_since_;  // the first write after base_
  bool is_synced_ = false;               // members are marked as synced in the current state
  bool has_undo_log_ = false;            // a write since base_ has replaced synced bytes
  std::optional<Error> sync_error_;
};

using HeldLockPtr = std::shared_ptr<HeldLock>;

}  // namespace ashlar::disperse
