#pragma once

#include <list>

#include "xlators/cluster/replicate/inode_state.h"

namespace ashlar::replicate {

/// What a change needs of one inode.
struct Lockee {
  InodePtr inode;
  FdPtr fd;
  Extent extent;
  bool has_marks = true;                      ///< False: only keeps others out.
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
class EagerLocks {
 public:
  EagerLocks(Group& group, GoodCopies& copies, Nursery& nursery)
      : group_(group), copies_(copies), nursery_(nursery) {}

  /// A change's share in a tenure, from join() to leave().
  struct Share {
    TenurePtr tenure;
    Sharing* sharing = nullptr;
    LocalOrder::Place place;
    bool has_marks = true;
    std::vector<std::string> index_names;
    bool has_noted_names = false;  ///< The bricks' index has these.
  };
  /// cost  warm none; cold 1 round trip. Suspends. errors  as Tenure::begin
  Result<Share> join(const Lockee& lockee, const Call& caller);
  /// Unlocking, where it is due, happens behind the caller's back. `ends_now`: somebody waits for
  /// the lock, or the mark must not stay.
  void leave(Share share, bool ends_now);

  /// The tenure that the first write to a new file will need, where `op` can bring it; else null.
  TenurePtr begin_with(Create& op, ChildSet targets, const Call& caller);
  /// Keeps what Tenure::take() brought for the changes of the new file, which is open as `fd`; or, where not every child
  /// has it, gives it back behind the caller's back.
  void keep_new(const TenurePtr& tenure, const FdPtr& fd);
  /// Where changes of this client share the whole of it just now; else null.
  TenurePtr held(Inode& inode, ChangeType type) const;

  /// A brick says that somebody waits for what we hold.
  void contended(const Gfid& gfid, ChangeType type);
  /// No change joins the tenures of today; those not in use end.
  void close_all();
  void close(Inode& inode, ChangeType type);
  /// A tenure is there that changes share.
  bool is_shared(Inode& inode, ChangeType type) const;
  /// Suspends until all that were closed have ended.
  void await_end();
  std::size_t size() const { return eager_.size(); }

 private:
  static constexpr Nanos restraint_min = std::chrono::seconds(1);
  static constexpr Nanos restraint_max = std::chrono::seconds(60);

  Nanos delay() const { return std::chrono::seconds(group_.options().post_op_delay.count); }
  bool may_share(const Sharing& sharing, ChangeType type) const;
  bool is_joinable(const Tenure& tenure) const;
  void hold_back(Sharing& sharing);
  BrickLock make_lock(const Lockee& lockee, const Call& caller, bool is_eager) const;
  Result<TenurePtr> begin_single(Sharing& sharing, const Lockee& lockee, const Call& caller);
  /// Empty: another one took it from us; the caller looks again.
  Result<TenurePtr> begin_eager(Sharing& sharing, const Lockee& lockee, const Call& caller);
  void keep(const TenurePtr& tenure, Sharing& sharing);
  Nanos end_of(const Tenure& tenure) const;

  Group& group_;
  GoodCopies& copies_;
  Nursery& nursery_;
  std::list<TenurePtr> eager_;
  std::size_t ending_ = 0;
  bool writes_new_files_ = true;  ///< The last new file whose tenure came with it was written to.
  Condition ended_;
};

}  // namespace ashlar::replicate
