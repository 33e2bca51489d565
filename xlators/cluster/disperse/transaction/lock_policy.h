#pragma once

#include "xlators/cluster/disperse/inode_state.h"

namespace ashlar::disperse {

class EagerLocks;

/// A fop's share in a tenure.
class LockRef {
 public:
  LockRef(EagerLocks& locks, HeldLockPtr held) : locks_(locks), held_(std::move(held)) {}
  ~LockRef();
  LockRef(const LockRef&) = delete;
  LockRef& operator=(const LockRef&) = delete;
  HeldLock& operator*() const { return *held_; }
  HeldLock* operator->() const { return held_.get(); }

 private:
  EagerLocks& locks_;
  const HeldLockPtr held_;
};

/// While it lives, no fop that conflicts with this one is under way. Suspends when it is made.
class Turn {
 public:
  Turn(LocalOrder& order, Extent extent) : order_(order), place_(order.enter(std::move(extent))) {}
  ~Turn() { order_.leave(place_); }
  Turn(const Turn&) = delete;
  Turn& operator=(const Turn&) = delete;

 private:
  LocalOrder& order_;
  const LocalOrder::Place place_;
};

/// Gives fops the tenures that they need. One is kept for further fops until it was not used for a
/// while (eager-lock-timeout), until a brick tells that somebody waits for the lock, a child comes or
/// goes, a change fails, or the file is closed.
class EagerLocks final : public EagerLockTable<HeldLock> {
 public:
  EagerLocks(Group& group, GoodBricks& good_bricks, Nursery& nursery)
      : EagerLockTable(group, nursery), group_(group), good_bricks_(good_bricks) {}

  /// cost  warm none; cold 1 round trip. Suspends. errors  as HeldLock::begin
  Result<HeldLockPtr> acquire(const InodePtr& inode, const FdPtr& fd, const Call& caller,
                              bool writes);
  /// The tenure that the first write to a new file will need, where `op` can bring it; else null. cost  none
  HeldLockPtr request_with_create(Create& op, ChildSet targets, const Call& caller);
  /// Keeps what HeldLock::adopt_created() brought for whoever uses the new file. cost  none
  void keep_created(const HeldLockPtr& held);
  /// Unlocking, where it is due, happens behind the caller's back.
  void release(const HeldLockPtr& held);

  /// The tenure that can be joined, if any.
  HeldLockPtr current(Inode& inode) const;
  /// Even if it is about to end: until then nobody else changes the inode.
  HeldLockPtr present(Inode& inode) const;

  /// A brick says that somebody waits for what we hold.
  void on_contention(const Gfid& gfid);
  void close(Inode& inode);
  /// As close(), and suspends until the one that is there has ended.
  void close_and_wait(Inode& inode);

 private:
  Result<HeldLockPtr> acquire_once(const InodePtr& inode, const FdPtr& fd, const Call& caller,
                                   bool writes);
  /// How long an unused one is kept.
  Nanos idle_timeout(const Inode& inode) const;
  Nanos expiry(const HeldLock& held) const override;
  void on_released(HeldLock& held) override;

  Group& group_;
  GoodBricks& good_bricks_;
};

inline LockRef::~LockRef() { locks_.release(held_); }

}  // namespace ashlar::disperse
