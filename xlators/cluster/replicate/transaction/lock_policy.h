// Replicate's policy for the EagerLockTable: which locks are eager, and how long they are kept.
#pragma once

#include "xlators/cluster/replicate/inode_state.h"

namespace ashlar::replicate {

/// The lock that a change needs on one inode.
struct Lockee {
  InodePtr inode;
  FdPtr fd;
  Extent extent;
  bool uses_changelog = true;                 ///< False if the lock only keeps other clients out.
  std::vector<std::string> index_names = {};  ///< For the bricks' index of changed names.
  SetattrWithLock* change = nullptr;  ///< Is sent with the lock, unless that is held already.
};

/// Gives changes the locks that they need, and reuses a held lock where possible.
///
/// data, metadata  the first change locks the whole file, or its attributes, and keeps the lock
/// entry           a change locks its names. A change that follows another within the delay locks
///                 the whole directory and keeps the lock, unless it is contended. After contention
///                 for any directory, both changes must be in the same one.
///
/// An eager lock is released when a brick reports contention, a child connects or disconnects, a
/// change fails, the file is closed, or the lock has been idle for the delay (post-op-delay-secs).
/// A contended data lock that is in use is released only after a turn, see LockTurn.
/// Entry and metadata locks are released after the delay even if they are in use, because bricks
/// need not report contention for them. After contention, a directory is not locked eagerly for a
/// time that doubles with each repetition.
///
/// An open for writing only, or for appending, requests the data lock. If it comes within the delay
/// after a close, the lock also outlasts the next close. Both pause after contention for the file.
class EagerLocks final : public EagerLockTable<HeldLock> {
 public:
  EagerLocks(Group& group, GoodReplicas& replicas, Nursery& nursery)
      : EagerLockTable(group, nursery), group_(group), replicas_(replicas) {}

  /// One change's use of a lock, from acquire() to release().
  struct LockRef {
    HeldLockPtr held;
    LockState* lock_state = nullptr;
    LocalOrder::Place place;
    bool uses_changelog = true;
    std::vector<std::string> index_names;
    bool has_recorded_names = false;  ///< `index_names` are in the bricks' index.
  };
  /// cost  0 if the lock is held already, else 1 round trip. Suspends. errors  as HeldLock::begin
  Result<LockRef> acquire(const Lockee& lockee, const Call& caller);
  /// Does not suspend: if the unlock is due, it happens in the background. `ends_now` closes the
  /// lock, because the post-op must not be delayed.
  void release(LockRef ref, bool ends_now);
  /// Called when the reply to a change shows that another client waits for its lock.
  void on_contention(const LockRef& ref);

  /// Adds the lock for the file's first write to `op` and returns it; null if that is not possible
  /// or useful.
  HeldLockPtr request_with_create(Create& op, ChildSet targets, const Call& caller);
  /// Keeps that lock after HeldLock::adopt_created(), for the new file that is open as `fd`.
  /// Releases it in the background unless every child granted it.
  void keep_created(const HeldLockPtr& held, const FdPtr& fd);
  /// Adds to `op` the lock for the new file's attributes, or the new directory's entries, and
  /// returns it; null if that is not possible or useful.
  HeldLockPtr request_first(Create& op, ChildSet targets, const Call& caller);
  HeldLockPtr request_first(Mkdir& op, ChildSet targets, const Call& caller);
  /// Keeps that lock if every child granted it, and otherwise releases it in the background.
  void keep_first(const HeldLockPtr& held, ChildSet granted);
  /// As acquire(), for the attributes of a file whose lock came with its creation. Returns nothing
  /// if that lock cannot be used at once. Does not suspend.
  std::optional<LockRef> share_attributes(const InodePtr& file);
  /// Records an open of the file, and returns whether lock_for_open() should accompany it.
  bool prepare_open(const Open& op, const Call& caller);
  /// Locks the file's data eagerly, unless another owner has a lock on it.
  /// cost  0 or 1 round trip; 2 with contention. Suspends.
  void lock_for_open(const InodePtr& file, const Call& caller);
  /// Must follow lock_for_open(). `fd` is null if the open has failed.
  void finish_open(Inode& file, const FdPtr& fd);
  /// Whether a directory that is opened now is probably going to be emptied and removed.
  bool expects_removal() const;
  void record_rmdir() { last_rmdir_ = group_.lane().now(); }
  /// Locks the directory eagerly, unless another owner has a lock on it.
  /// cost  0 or 1 round trip; 2 with contention. Suspends.
  void lock_ahead(const InodePtr& directory, const Call& caller);
  /// The same for the attributes of a file, while all children are up.
  void lock_attributes_ahead(const InodePtr& file, const Call& caller);
  /// Sends a lookup that has compound_keys::before_rmdir to the children that are up. It also locks
  /// that directory, unless another owner has a lock on it.
  /// cost  1 round trip; 2 with contention. Suspends.
  Answers<Lookup> lock_with_lookup(const InodePtr& directory, Call call, Lookup op);
  /// The inode's eager lock if it admits more users, else null.
  HeldLockPtr find_open(Inode& inode, ChangeType type) const;

  /// Called when a brick reports that another client waits for the lock.
  void on_contention(const Gfid& gfid, ChangeType type);
  void close(Inode& inode, ChangeType type);
  /// Closes the file's data lock, and with it the lock on the attributes that came with its CREATE.
  void file_flushed(Inode& file);
  /// Whether this client holds, or is acquiring, any lock of that type on the inode.
  bool is_locked(Inode& inode, ChangeType type) const;

 private:
  static constexpr Nanos backoff_min = std::chrono::seconds(1);
  static constexpr Nanos backoff_max = std::chrono::seconds(60);

  Nanos delay() const { return std::chrono::seconds(group_.options().post_op_delay.count); }
  bool is_recent(Nanos time) const;
  bool may_lock_eagerly(const LockState& lock_state, ChangeType type) const;
  bool may_reuse(const HeldLock& held) const override;
  bool may_have_turn(const HeldLock& held) const override;
  Nanos expiry(const HeldLock& held) const override;
  void on_released(HeldLock& held) override;
  HeldLockPtr request_first(Dict& xdata, ChildSet targets, const Call& caller, ChangeType type);
  bool is_new_and_open(Inode& file) const;
  void back_off(LockState& lock_state, ChangeType type);
  BrickLock make_lock(const Lockee& lockee, const Call& caller, bool is_eager) const;
  Result<HeldLockPtr> begin_single(LockState& lock_state, const Lockee& lockee, const Call& caller);
  /// Returns null if the directory is contended; the caller then tries again.
  Result<HeldLockPtr> begin_eager(LockState& lock_state, const Lockee& lockee, const Call& caller);

  Group& group_;
  GoodReplicas& replicas_;
  Nanos last_entry_lock_{0}, last_rmdir_{0};
  Nanos uncontended_after_{0};       ///< Until then, other clients may want the directories too.
  bool writes_opened_files_ = true;  ///< No lock of an open has stayed unused since the last write.
  bool sets_new_attributes_ = false;  ///< Recent new files got attributes before their close.
};

}  // namespace ashlar::replicate
