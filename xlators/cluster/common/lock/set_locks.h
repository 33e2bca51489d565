// The POSIX locks that a client holds and awaits on a replicated or dispersed set.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "core/sync.h"
#include "protocol/cluster/held_locks.h"
#include "protocol/cluster/lock_guard.h"
#include "protocol/keys.h"
#include "xlators/cluster/common/lock/caller_locks.h"

namespace ashlar::cluster {

/// A lock belongs to the set, and the bricks have copies of it. This class maintains three
/// invariants (docs/internals/locks.md):
///
/// 1. A lock that a program holds is brought to every brick that is up and has the file.
/// 2. A request that waits or has failed keeps no grant on any brick.
/// 3. A brick without a descriptor's locks serves its data only while a quorum has them.
class SetLocks {
  struct File;
  struct LockedFd;
  using FilePtr = std::shared_ptr<File>;

 public:
  struct Rules {
    /// Whether the children may grant a new lock on the file. May suspend.
    std::function<bool(ChildSet, Inode&)> is_enough;
    /// Whether the children are a quorum that needs no vote of a thin arbiter. Must not suspend.
    std::function<bool(ChildSet, Inode&)> is_quorum;
    /// Returns the term of the thin arbiter's vote, or nothing if the set has no thin arbiter.
    std::function<std::optional<std::uint64_t>()> term = [] { return std::nullopt; };
    /// Requests that vote for one child, and returns whether the child has it. Suspends.
    std::function<bool(ChildSet)> seek_vote = {};
    /// Whether the child has that vote now. Must not suspend.
    std::function<bool(ChildSet)> has_vote = {};
  };

  /// The right to change one owner's locks on a file. It excludes the owner's other requests and
  /// the file's recovery, so that the bricks and the records see all changes in the same order.
  class Turn {
   public:
    /// Suspends, and is not interruptible.
    Turn(FilePtr file, const LkOwner& owner);
    ~Turn();
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

   private:
    const FilePtr file_;
    const LkOwner owner_;
  };

  SetLocks(ChildGroup& group, Nursery& nursery, Rules rules)
      : group_(group), nursery_(nursery), rules_(std::move(rules)) {}

  /// Takes, releases or tests a lock. A blocking request has no time limit. Suspends.
  /// errors  again: a conflict · badfd: the fd has lost a lock · notconn: there is no quorum
  /// cost    1 round trip; 2 more if the request has to wait
  Result<Lk::Reply> serve(Call& call, const Lk& op);
  /// Forgets the locks that the flush releases. The caller keeps the result, which may be null,
  /// until it has flushed the children that are up and have the fd open. May suspend.
  [[nodiscard]] std::unique_ptr<Turn> begin_flush(Call& call, const Flush& op);
  /// Must be called after a child has connected or disconnected. Does not suspend.
  void child_changed();
  /// Returns, for each fd that has locks, the connected children that have them.
  std::vector<ChildSet> holders() const;

 private:
  using Held = client::HeldLocks::Held;
  using Files = std::map<Gfid, std::weak_ptr<File>>;

  /// What the fds of one file share, because an owner's locks do not depend on the fd.
  struct File {
    std::vector<LockedFd*> fds;
    std::vector<LkOwner> busy_owners;  ///< They have a Turn.
    std::size_t recoveries = 0;        ///< They hold or await `recovering`.
    Mutex recovering;
    Condition changed;
  };

  /// The state of an fd through which a lock has been requested. The fd owns it.
  struct LockedFd final : FdLocks {
    LockedFd(SetLocks& owner, Fd& open, FilePtr shared);
    ~LockedFd() override { std::erase(file->fds, this); }
    bool are_certain() const override { return set.is_certain(*this); }
    bool confirm() override { return set.confirm(*this); }

    SetLocks& set;
    Fd& fd;
    const FilePtr file;
    client::HeldLocks locks;
    bool has_kept_locks = false;  ///< They were requested with lock_keys::keep.
    ChildSet holders;             ///< The children that had all of `locks` on `sessions`.
    Sessions sessions;
    /// The connections that existed when a quorum last confirmed the locks; see witnesses().
    Sessions confirmed_on{};
    ChildSet refusers;  ///< They have refused a reclaim, and no quorum has overruled them yet.
    ChildSet lacking;   ///< They could not open the file at the last attempt.
    ChildSet leader;    ///< The only holder, if it had the thin arbiter's vote in `term`.
    std::uint64_t term = 0;
    bool needs_both = false;  ///< The other child may have had that vote.
    bool is_lost = false;     ///< This is final.
    LockGuard::Holders lost_by;
    Errno last_failure = Errno::ok;  ///< Of a recovery. Each cause is logged once.
  };

  /// A lock, and the fd through which it was taken.
  struct Record {
    FdPtr fd;
    Held lock;
  };

  // set_locks.cc: the requests of programs
  FilePtr file_of(const Gfid& gfid);
  LockedFd* find(Fd& fd) const;
  IsEnough is_enough_for(const Lk& op) const;
  Result<Lk::Reply> probe(Call& call, const Lk& op);
  Result<Lk::Reply> test(Call& call, const Lk& op);
  Result<Lk::Reply> unlock(Call& call, const Lk& op);
  Result<Lk::Reply> lock(Call& call, const Lk& op);
  Result<Lk::Reply> try_lock(Call& call, const Lk& op, ChildSet reserved, ChildSet& refusers);
  Answers<Lk> release_on(ChildSet children, Call& call, const Lk& op);
  void undo(Call& call, const Lk& op, ChildSet children);
  void record_grant(const Call& call, const Lk& op, ChildSet granted, const Sessions& sessions);
  std::vector<Record> locks_in(const Gfid& gfid, const LkOwner& owner, const Flock& range);
  void forget(const Gfid& gfid, const LkOwner& owner, Flock range);
  Result<Lk::Reply> resend(std::size_t child, LockedFd& locked, const Held& lock, Dict xdata);

  // lock_recovery.cc: what follows a change of the connections
  ChildSet witnesses(const LockedFd& locked) const;
  ChildSet live_holders(const LockedFd& locked) const;
  bool may_exclude_others(const LockedFd& locked, ChildSet children) const;
  bool excludes_others(const LockedFd& locked, ChildSet children) const;
  bool is_certain(const LockedFd& locked) const;
  bool has_doubtful_locks() const;
  bool confirm(LockedFd& locked);
  bool needs_recovery(const LockedFd& locked) const;
  void start_recovery();
  void recover_while_needed();
  void recover(LockedFd& locked);
  ChildSet review_reclaims(LockedFd& locked);
  void keep_vote(LockedFd& locked, ChildSet connected);
  void check_for_loss(LockedFd& locked);
  bool has_quorum_kept(LockedFd& locked);
  Result<Void> restore(LockedFd& locked, std::size_t child, bool has_bad_fd);

  ChildGroup& group_;
  Nursery& nursery_;
  const Rules rules_;
  /// A File removes its entry when it ends, which can be after this object has ended.
  const std::shared_ptr<Files> files_ = std::make_shared<Files>();
  bool is_recovering_ = false;
  Condition children_changed_;
};

}  // namespace ashlar::cluster
