#pragma once

#include "xlators/cluster/replicate/inode_state.h"

namespace ashlar::replicate {

/// What a change needs of one inode.
struct Lockee {
  InodePtr inode;
  FdPtr fd;
  Extent extent;
  bool uses_changelog = true;                 ///< False: only keeps others out.
  std::vector<std::string> index_names = {};  ///< For the bricks' index of changed names.
};

/// Gives changes the tenures that they need: those that are there already, where that is right.
///
/// data, metadata  the first change locks the whole file, or its attributes, and keeps the lock
/// entry           a change locks its names. The second one in a directory within the delay locks
///                 the whole directory and keeps the lock, if nobody has anything there.
///
/// A kept lock is given back when a brick tells that somebody waits (InodelkContention,
/// EntrylkContention), when a child comes or goes, after a failure, when the file is closed, and
/// when it was not used for the delay (post-op-delay-secs). The lock of a directory or of
/// attributes is given back after the delay in any case, for bricks need not tell. Where others
/// wanted a directory, its lock is not kept for a while, twice as long each time.
class EagerLocks final : public EagerLockTable<HeldLock> {
 public:
  EagerLocks(Group& group, GoodReplicas& replicas, Nursery& nursery)
      : EagerLockTable(group, nursery), group_(group), replicas_(replicas) {}

  /// A change's share in a tenure, from join() to leave().
  struct LockRef {
    HeldLockPtr held;
    LockState* lock_state = nullptr;
    LocalOrder::Place place;
    bool uses_changelog = true;
    std::vector<std::string> index_names;
    bool has_recorded_names = false;  ///< The bricks' index has these.
  };
  /// cost  warm none; cold 1 round trip. Suspends. errors  as HeldLock::begin
  Result<LockRef> acquire(const Lockee& lockee, const Call& caller);
  /// Unlocking, where it is due, happens behind the caller's back. `ends_now`: somebody waits for
  /// the lock, or the mark must not stay.
  void release(LockRef ref, bool ends_now);

  /// The tenure that the first write to a new file will need, where `op` can bring it; else null.
  HeldLockPtr request_with_create(Create& op, ChildSet targets, const Call& caller);
  /// Keeps what HeldLock::adopt_created() brought for the changes of the new file, which is open as `fd`; or, where not every child
  /// has it, gives it back behind the caller's back.
  void keep_created(const HeldLockPtr& held, const FdPtr& fd);
  /// Where changes of this client share the whole of it just now; else null.
  HeldLockPtr find_open(Inode& inode, ChangeType type) const;

  /// A brick says that somebody waits for what we hold.
  void on_contention(const Gfid& gfid, ChangeType type);
  void close(Inode& inode, ChangeType type);
  /// A tenure is there that changes share.
  bool is_locked(Inode& inode, ChangeType type) const;

 private:
  static constexpr Nanos backoff_min = std::chrono::seconds(1);
  static constexpr Nanos backoff_max = std::chrono::seconds(60);

  Nanos delay() const { return std::chrono::seconds(group_.options().post_op_delay.count); }
  bool may_lock_eagerly(const LockState& lock_state, ChangeType type) const;
  bool may_reuse(const HeldLock& held) const override;
  Nanos expiry(const HeldLock& held) const override;
  void back_off(LockState& lock_state);
  BrickLock make_lock(const Lockee& lockee, const Call& caller, bool is_eager) const;
  Result<HeldLockPtr> begin_single(LockState& lock_state, const Lockee& lockee, const Call& caller);
  /// Empty: another one took it from us; the caller looks again.
  Result<HeldLockPtr> begin_eager(LockState& lock_state, const Lockee& lockee, const Call& caller);

  Group& group_;
  GoodReplicas& replicas_;
};

}  // namespace ashlar::replicate
