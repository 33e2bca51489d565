#pragma once

#include "xlators/cluster/common/lock/extent.h"
#include "xlators/cluster/disperse/transaction/held_lock.h"

namespace ashlar::disperse {

/// What is kept with an inode.
struct InodeState final : Slot {
  HeldLockPtr held;  ///< Begins, is there, or ends.
  Condition changed;
  /// What this client does with the bytes, the attributes, the names.
  LocalOrder bytes, attributes, names;
  LocalOrder making;        ///< Heal brings it to bricks that lack it.
  ChildSet up_to_date;      ///< Have every change, as far as was seen.
  std::uint64_t epoch = 0;  ///< Of Tenures when the bricks were asked for that; 0: never, or void.
  Nanos learned{0};         ///< When they answered.
  std::optional<Error> sync_error;  ///< Of an internal sync; the next fsync reports it.
  ChildSet missed_changes;          ///< See ChildGroup::missed_changes().
  Nanos checked_after{0};  ///< A lookup that few bricks answer is not checked on all before then.
  bool is_healed_now = false;
  bool is_wanted = false;  ///< Somebody waited for the lock when it had just come with the file.
  bool waits_for_heal = false;  ///< In the queue of background heals.
  Nanos heals_after{0};         ///< The last one came to nothing: not before then.
};

class EagerLocks;

/// A fop's share in a tenure.
class LockRef {
 public:
  LockRef(EagerLocks& tenures, HeldLockPtr held) : locks_(tenures), held_(std::move(held)) {}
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
class EagerLocks {
 public:
  EagerLocks(Group& group, Nursery& nursery) : group_(group), nursery_(nursery) {}

  /// cost  warm none; cold 1 round trip. Suspends. errors  as HeldLock::begin
  Result<HeldLockPtr> acquire(const InodePtr& inode, const FdPtr& fd, const Call& caller,
                              bool writes);
  /// The tenure that the first write to a new file will need, where `op` can bring it; else null. cost  none
  HeldLockPtr request_with_create(Create& op, ChildSet targets, const Call& caller);
  /// Keeps what HeldLock::adopt_created() brought for whoever uses the new file. cost  none
  void keep_created(const HeldLockPtr& held);
  /// Unlocking, where it is due, happens behind the caller's back.
  void release(const HeldLockPtr& held);

  InodeState& state(Inode& inode) const {
    return inode.slots().get_or_make<InodeState>(group_.index());
  }
  /// The tenure that can be joined, if any.
  HeldLockPtr current(Inode& inode) const;
  /// Even if it is about to end: until then nobody else changes the inode.
  HeldLockPtr present(Inode& inode) const;

  /// Grows when bricks come, go, or may lack a change: what they were asked before is old then.
  std::uint64_t epoch() const { return invalidations_ + group_.generation(); }
  /// Notes who has every change, if nothing has happened since the bricks were asked at `epoch`.
  void learn(InodeState& state, ChildSet up_to_date, std::uint64_t epoch) const {
    learn(state, up_to_date, epoch, group_.lane().now());
  }
  void learn(InodeState& state, ChildSet up_to_date, std::uint64_t epoch, Nanos learned) const;
  /// Other clients may have made changes since that some bricks lack: what was learned is believed as
  /// long as attributes are.
  bool is_known(const InodeState& state) const;
  void forget(Inode& inode);

  /// A brick says that somebody waits for what we hold.
  void on_contention(const Gfid& gfid);
  void close(Inode& inode);
  /// As close(), and suspends until the one that is there has ended.
  void close_and_wait(Inode& inode);
  /// Nobody joins the tenures of today; those not in use end.
  void close_all();
  /// Suspends until all that were closed have ended.
  void await_released();
  std::size_t size() const { return all_.size(); }

 private:
  Result<HeldLockPtr> acquire_once(const InodePtr& inode, const FdPtr& fd, const Call& caller,
                                   bool writes);
  bool is_joinable(const HeldLock& held) const {
    return held.is_ready && !held.is_closing && held.generation() == group_.generation();
  }
  /// How long an unused one is kept.
  Nanos idle_timeout(const Inode& inode) const;
  void keep(const HeldLockPtr& held, InodeState& state);
  void end_behind(const HeldLockPtr& held);

  Group& group_;
  Nursery& nursery_;
  std::list<HeldLockPtr> all_;
  Condition ended_;
  std::uint64_t invalidations_ = 1;
  std::size_t ending_ = 0;  ///< Tenures that were never kept.
  bool writes_new_files_ =
      true;  ///< Since the last one that came with its tenure and stayed empty.
};

inline LockRef::~LockRef() { locks_.release(held_); }

}  // namespace ashlar::disperse
