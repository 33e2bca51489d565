#pragma once

#include "xlators/cluster/common/lock/extent.h"
#include "xlators/cluster/disperse/transaction/held_lock.h"

namespace ashlar::disperse {

/// What is kept with an inode.
struct InodeState final : Slot {
  TenurePtr tenure;  ///< Begins, is there, or ends.
  Condition changed;
  /// What this client does with the bytes, the attributes, the names.
  LocalOrder bytes, attributes, names;
  LocalOrder making;        ///< Heal brings it to bricks that lack it.
  ChildSet whole;           ///< Have every change, as far as was seen.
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

class Tenures;

/// A fop's share in a tenure.
class Share {
 public:
  Share(Tenures& tenures, TenurePtr tenure) : tenures_(tenures), tenure_(std::move(tenure)) {}
  ~Share();
  Share(const Share&) = delete;
  Share& operator=(const Share&) = delete;
  Tenure& operator*() const { return *tenure_; }
  Tenure* operator->() const { return tenure_.get(); }

 private:
  Tenures& tenures_;
  const TenurePtr tenure_;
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
class Tenures {
 public:
  Tenures(Group& group, Nursery& nursery) : group_(group), nursery_(nursery) {}

  /// cost  warm none; cold 1 round trip. Suspends. errors  as Tenure::begin
  Result<TenurePtr> join(const InodePtr& inode, const FdPtr& fd, const Call& caller, bool writes);
  /// The tenure that the first write to a new file will need, where `op` can bring it; else null. cost  none
  TenurePtr begin_with(Create& op, ChildSet targets, const Call& caller);
  /// Keeps what Tenure::take() brought for whoever uses the new file. cost  none
  void keep_new(const TenurePtr& tenure);
  /// Unlocking, where it is due, happens behind the caller's back.
  void leave(const TenurePtr& tenure);

  InodeState& state(Inode& inode) const {
    return inode.slots().get_or_make<InodeState>(group_.index());
  }
  /// The tenure that can be joined, if any.
  TenurePtr current(Inode& inode) const;
  /// Even if it is about to end: until then nobody else changes the inode.
  TenurePtr present(Inode& inode) const;

  /// Grows when bricks come, go, or may lack a change: what they were asked before is old then.
  std::uint64_t epoch() const { return doubts_ + group_.generation(); }
  /// Notes who has every change, if nothing has happened since the bricks were asked at `epoch`.
  void learn(InodeState& state, ChildSet whole, std::uint64_t epoch) const {
    learn(state, whole, epoch, group_.lane().now());
  }
  void learn(InodeState& state, ChildSet whole, std::uint64_t epoch, Nanos learned) const;
  /// Other clients may have made changes since that some bricks lack: what was learned is believed as
  /// long as attributes are.
  bool is_known(const InodeState& state) const;
  void forget(Inode& inode);

  /// A brick says that somebody waits for what we hold.
  void contended(const Gfid& gfid);
  void close(Inode& inode);
  /// As close(), and suspends until the one that is there has ended.
  void end(Inode& inode);
  /// Nobody joins the tenures of today; those not in use end.
  void close_all();
  /// Suspends until all that were closed have ended.
  void await_end();
  std::size_t size() const { return all_.size(); }

 private:
  Result<TenurePtr> join_once(const InodePtr& inode, const FdPtr& fd, const Call& caller,
                              bool writes);
  bool is_joinable(const Tenure& tenure) const {
    return tenure.is_ready && !tenure.is_closing && tenure.generation() == group_.generation();
  }
  /// How long an unused one is kept.
  Nanos patience(const Inode& inode) const;
  void keep(const TenurePtr& tenure, InodeState& state);
  void end_behind(const TenurePtr& tenure);

  Group& group_;
  Nursery& nursery_;
  std::list<TenurePtr> all_;
  Condition ended_;
  std::uint64_t doubts_ = 1;
  std::size_t ending_ = 0;  ///< Tenures that were never kept.
  bool writes_new_files_ =
      true;  ///< Since the last one that came with its tenure and stayed empty.
};

inline Share::~Share() { tenures_.leave(tenure_); }

}  // namespace ashlar::disperse
