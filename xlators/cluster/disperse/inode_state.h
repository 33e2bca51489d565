// The state that disperse keeps with an inode, including the cache of which bricks are up to date.
#pragma once

#include <vector>

#include "xlators/cluster/common/lock/extent.h"
#include "xlators/cluster/disperse/transaction/held_lock.h"

namespace ashlar::disperse {

/// The inode has one eager lock for data, attributes and names. `changed` is also signaled when
/// `is_healed_now` is reset.
struct InodeState final : Slot, EagerLockEntry<HeldLock> {
  /// These order the client's own fops on the bytes, the attributes and the names.
  LocalOrder bytes, attributes, names;
  LocalOrder making;  ///< Orders the heals that create the object on bricks that lack it.

  ChildSet up_to_date;      ///< The bricks that had every change when they were last asked.
  std::uint64_t epoch = 0;  ///< GoodBricks::epoch() at that time; 0 if `up_to_date` is invalid.
  Nanos learned{0};         ///< When the bricks answered.
  Nanos checked_after{0};   ///< The earliest time for the next check, see Disperse::check_later().
  /// The descriptors whose next flush must sync, see Disperse::sync_for_close(). They are only
  /// compared: one that was released without a flush can at most cause a needless sync.
  std::vector<const Fd*> writers_without_spare;

  /// A change of attributes may have reached only some of `up_to_date`.
  bool has_dirty_attributes = false;
  ChildSet outdated;  ///< Those of `up_to_date` whose names do not count; see outdated_in().
  /// The group's generation in which Disperse::settle_names_of() has dealt with this object.
  std::optional<std::uint32_t> names_settled_in;
  /// The last generation in which a write has called that function, even if it failed.
  std::optional<std::uint32_t> names_tried_in;

  bool is_contended = false;  ///< Another client has held or requested the lock.
  Nanos shares_after{0};      ///< Until then, this client is likely to change the file again.

  bool is_healed_now = false;
  bool is_wanted = false;  ///< A brick reported contention while the CREATE was still under way.
  bool waits_for_heal = false;     ///< In the queue of background heals.
  bool is_heal_requested = false;  ///< Since the last background heal began.
  Nanos heals_after{0};  ///< The earliest time for a background heal after one that failed.
};

/// Caches, for each inode, which bricks have every change of it. Nothing here suspends.
class GoodBricks {
 public:
  explicit GoodBricks(Group& group) : group_(group) {}

  InodeState& state(Inode& inode) const {
    return inode.slots().get_or_make<InodeState>(group_.index());
  }

  /// Grows when a brick connects, disconnects or may have missed a change. Answers to requests from
  /// an earlier epoch are out of date.
  std::uint64_t epoch() const { return invalidations_ + group_.generation(); }
  /// Caches `up_to_date`, unless the epoch has changed since the bricks were asked at `asked_at`.
  void learn(InodeState& state, ChildSet up_to_date, std::uint64_t asked_at) const {
    learn(state, up_to_date, asked_at, group_.lane().now());
  }
  void learn(InodeState& state, ChildSet up_to_date, std::uint64_t asked_at, Nanos learned) const {
    if (asked_at != epoch()) return;
    state.up_to_date = up_to_date;
    state.epoch = asked_at;
    state.learned = learned;
  }
  /// Other clients may make changes that some bricks miss, so the cache is valid only as long as
  /// cached attributes are: for one second.
  bool is_known(const InodeState& state) const {
    return state.epoch == epoch() && group_.lane().now() - state.learned < std::chrono::seconds(1);
  }
  void forget(Inode& inode) {
    ++invalidations_;
    state(inode).epoch = 0;
  }

 private:
  Group& group_;
  std::uint64_t invalidations_ = 1;
};

}  // namespace ashlar::disperse
