// Disperse's policy for the EagerLockTable: one lock for each inode, kept while it is in use.
#pragma once

#include <algorithm>
#include <vector>

#include "xlators/cluster/disperse/inode_state.h"

namespace ashlar::disperse {

class EagerLocks;

/// One fop's use of a lock from EagerLocks::acquire(). The destructor releases it.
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

/// Excludes this client's conflicting fops during its lifetime. The constructor suspends.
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

/// Gives fops the lock of an inode. The lock is kept until it has been idle for eager-lock-timeout,
/// a brick reports contention, a child connects or disconnects, a change fails, or the file is
/// closed. A contended lock that is in use is released only after a turn, see LockTurn.
class EagerLocks final : public EagerLockTable<HeldLock> {
 public:
  EagerLocks(Group& group, GoodBricks& good_bricks, Nursery& nursery)
      : EagerLockTable(group, nursery), group_(group), good_bricks_(good_bricks) {}

  /// Delays requests for the lock of a new object during its lifetime. Such a lock would leave out
  /// the bricks that the creation has yet to reach, and the next change would make them stale.
  class Creation {
   public:
    Creation(EagerLocks& locks, const Gfid& gfid) : locks_(locks), gfid_(gfid) {
      locks_.being_created_.push_back(gfid_);
    }
    ~Creation() {
      locks_.being_created_.erase(std::ranges::find(locks_.being_created_, gfid_));
      locks_.creation_ended_.notify_all();
    }
    Creation(const Creation&) = delete;
    Creation& operator=(const Creation&) = delete;

   private:
    EagerLocks& locks_;
    const Gfid gfid_;
  };

  /// Returns the inode's lock; the caller must release() it. `change` is sent with the lock, unless
  /// that is held already.
  /// cost  0 if it is held already, else 1 round trip. Suspends. errors  as HeldLock::begin
  Result<HeldLockPtr> acquire(const InodePtr& inode, const FdPtr& fd, const Call& caller,
                              bool writes, SetattrWithLock* change = nullptr);
  /// As acquire(), for a caller that changes nothing. The lock of a file is shared with other
  /// clients if they use the file and this client has not changed it lately.
  Result<HeldLockPtr> acquire_for_reading(const InodePtr& inode, const FdPtr& fd,
                                          const Call& caller);
  /// Adds the lock for the file's first write to `op` and returns it; null if that is not possible
  /// or useful.
  HeldLockPtr request_with_create(Create& op, ChildSet targets, const Call& caller);
  /// Keeps a lock for which HeldLock::adopt_created() succeeded.
  void keep_created(const HeldLockPtr& held);
  /// Adds the lock of the new directory to `op` and returns it; null if that is not possible or
  /// useful.
  HeldLockPtr request_with_mkdir(Mkdir& op, ChildSet targets, const Call& caller);
  /// Keeps that lock if every child granted it, and otherwise releases it in the background.
  void keep_new_directory(const HeldLockPtr& held, ChildSet granted);
  /// Must precede a change of these names under the directory's lock.
  void record_names(HeldLock& held, const std::vector<std::string>& names);
  /// Does not suspend: if the unlock is due, it happens in the background.
  void release(const HeldLockPtr& held);

  /// The inode's lock if it admits more users, else null.
  HeldLockPtr current(Inode& inode) const;
  /// The inode's lock, even if it is closing: until its release no other client changes the inode.
  HeldLockPtr present(Inode& inode) const;

  /// Called when a brick reports that another client waits for the lock.
  void on_contention(const Gfid& gfid);
  /// Called when a program closes the file. Closes the lock, at once or with those of other files.
  void file_flushed(HeldLock& held);
  void close(Inode& inode);
  /// As close(), and suspends until that lock has been released.
  void close_and_wait(Inode& inode);

 private:
  enum class Purpose : std::uint8_t { read, change, write };

  Result<HeldLockPtr> acquire_once(const InodePtr& inode, const FdPtr& fd, const Call& caller,
                                   Purpose purpose, SetattrWithLock* change);
  /// How long an unused lock is kept.
  Nanos idle_timeout(const Inode& inode) const;
  Nanos expiry(const HeldLock& held) const override;
  bool may_reuse(const HeldLock& held) const override;
  bool may_have_turn(const HeldLock& held) const override;
  void on_released(HeldLock& held) override;

  Group& group_;
  GoodBricks& good_bricks_;
  std::vector<Gfid> being_created_;
  Condition creation_ended_;
};

inline LockRef::~LockRef() { locks_.release(held_); }

}  // namespace ashlar::disperse
