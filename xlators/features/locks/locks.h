// The translator features/locks. docs/internals/locks.md describes its rules.
#pragma once

#include <list>
#include <vector>

#include "core/xlator.h"
#include "protocol/brick/client_link.h"
#include "protocol/fops/effects.h"
#include "xlators/features/locks/change_order.h"
#include "xlators/features/locks/counts.h"
#include "xlators/features/locks/inode_locks.h"
#include "xlators/features/locks/lock_history.h"
#include "xlators/features/locks/lock_receipts.h"
#include "xlators/features/locks/options.h"

namespace ashlar::locks {

struct ClearCommand;

inline constexpr KeyName enforce_key{"trusted.glusterfs.enforce-mandatory-lock"};

/// The action that a request wants from a LockDomain.
enum class LockAction : std::uint8_t { lock, try_lock, unlock };

/// What a removal does if another client holds distribute's file lock.
enum class OnFileLock : std::uint8_t { wait, fail, proceed };

/// features/locks: POSIX locks, inode locks and entry locks.
///
/// Place     brick graph, below the xlators that do not know locks; one child.
/// Promise   lock fops end here. No lock outlives its holder's connection, and no POSIX lock
///           outlives its fd, unless the client has asked the brick to keep it for a successor.
///           A delegation of POSIX locks outlives its connection until its term ends.
///           After a restart, former holders get POSIX locks first. A POSIX lock cannot be
///           reclaimed if another owner has held it meanwhile. Waiting requests are served in order
///           of arrival. The removal of an inode waits for the inode locks of other clients. Other
///           fops pass; their replies carry the requested lock counts. Conflicting changes of
///           different clients pass one after the other.
/// Cost      fops on inodes without locks: one look at the inode's slot; for a change also one
///           allocation and a pass over the changes in progress
class Locks final : public EveryFopXlator<Locks> {
 public:
  using Options = locks::Options;
  /// A removal that has waited this long for the locks of clients goes ahead, because their holders
  /// may be waiting for a lock of the removing client.
  static constexpr Nanos removal_timeout = std::chrono::seconds(60);
  /// The longest time that clients need to reconnect to a restarted brick.
  static constexpr Nanos grace = std::chrono::seconds(5);
  /// How long a lock with lock_keys::keep outlives its connection. Clients wait equally long for a
  /// silent brick by default.
  static constexpr Nanos keep_time = std::chrono::seconds(42);
  /// How long after the flush of an fd its release is expected.
  static constexpr Nanos release_time = std::chrono::milliseconds(300);
  /// A delegation that has not come back after this time is reported as a conflicting lock. Lock
  /// requests wait for `keep_time` instead if the holder is still connected, and so may be paused.
  static constexpr Nanos recall_timeout = std::chrono::seconds(10);

  Locks(Setup setup, Options options)
      : EveryFopXlator<Locks>(std::move(setup)), options_(std::move(options)) {}

  using EveryFopXlator<Locks>::fop;
  Result<Inodelk::Reply> fop(Call& call, Inodelk& op) override;
  Result<Finodelk::Reply> fop(Call& call, Finodelk& op) override;
  Result<Entrylk::Reply> fop(Call& call, Entrylk& op) override;
  Result<Fentrylk::Reply> fop(Call& call, Fentrylk& op) override;

  Result<Lk::Reply> fop(Call& call, Lk& op) override;
  Result<Flush::Reply> fop(Call& call, Flush& op) override;
  Result<Getactivelk::Reply> fop(Call& call, Getactivelk& op) override;
  Result<Setactivelk::Reply> fop(Call& call, Setactivelk& op) override;

  Result<Lookup::Reply> fop(Call& call, Lookup& op) override;
  Result<Unlink::Reply> fop(Call& call, Unlink& op) override;
  Result<Rmdir::Reply> fop(Call& call, Rmdir& op) override;
  Result<Rename::Reply> fop(Call& call, Rename& op) override;

  Result<Open::Reply> fop(Call& call, Open& op) override;
  Result<Read::Reply> fop(Call& call, Read& op) override;
  Result<Write::Reply> fop(Call& call, Write& op) override;
  Result<Truncate::Reply> fop(Call& call, Truncate& op) override;
  Result<Ftruncate::Reply> fop(Call& call, Ftruncate& op) override;
  Result<Discard::Reply> fop(Call& call, Discard& op) override;
  Result<Zerofill::Reply> fop(Call& call, Zerofill& op) override;
  Result<CopyFileRange::Reply> fop(Call& call, CopyFileRange& op) override;

  Result<Getxattr::Reply> fop(Call& call, Getxattr& op) override;
  Result<Fgetxattr::Reply> fop(Call& call, Fgetxattr& op) override;
  Result<Setxattr::Reply> fop(Call& call, Setxattr& op) override;
  Result<Fsetxattr::Reply> fop(Call& call, Fsetxattr& op) override;
  Result<Removexattr::Reply> fop(Call& call, Removexattr& op) override;
  Result<Fremovexattr::Reply> fop(Call& call, Fremovexattr& op) override;

  Result<Ipc::Reply> fop(Call& call, Ipc& op) override;

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    const Effects effects = effects_of(op);
    if (effects.added) record_name_change(call, *effects.added);
    if (effects.removed) record_name_change(call, *effects.removed);
    // A file that migrates to this brick does not bring the history of its locks along.
    if constexpr (AnyOf<F, Open>)
      if (call.pid == pids::rebalance && op.loc.inode) history_.add_gap(op.loc.gfid());
    if constexpr (ChangesNames<F>) return pass_in_order(call, op, effects);
    if (!effects.object || !(effects.data || effects.attributes || effects.xattrs))
      return pass_with_counts(call, op);
    const InodePtr changed(effects.object);
    Result<typename F::Reply> reply = pass_in_order(call, op, effects);
    recall_after_change(call, *changed);
    return reply;
  }

  Result<Void> init() override;
  void fini() override;
  Result<Void> reconfigure(const OptionMap& map) override;
  void client_gone(Client& client) override;
  void dump(StateDump& out) const override;

 private:
  struct FdLocks;
  template <class Extent>
  using LockIn = typename LockDomain<Extent>::Lock;

  void apply(const Options& fresh);
  InodeLocks* find_locks(Inode& inode) const;
  InodeLocks& locks_of(Inode& inode);
  /// Call this after every change. It keeps the inode in locked_ while the inode has locks. `locks`
  /// may be destroyed by the call unless the caller holds the inode.
  void list(InodeLocks& locks);
  std::vector<InodePtr> locked_inodes() const { return {locked_.begin(), locked_.end()}; }
  /// Returns the identity for the brick's own requests, which must succeed for any caller.
  static Call own_call() { return {.pid = pids::translator}; }
  /// Passes a change after the conflicting changes of other clients. Suspends.
  template <class F>
  Result<typename F::Reply> pass_in_order(Call& call, F& op, const Effects& effects);

  // Locks in domains, domain_fops.cc

  Result<XdataReply> inodelk(const Call& call, Inode& inode, std::string_view volume, LockCmd cmd,
                             const Flock& flock);
  Result<XdataReply> entrylk(const Call& call, Inode& inode, std::string_view volume,
                             EntrylkCmd cmd, NameExtent extent);
  template <class Extent>
  Result<XdataReply> ask(const Call& call, Inode& inode, std::string_view domain, LockAction what,
                         Extent extent);
  template <class Extent>
  Result<XdataReply> release(const Call& call, Inode& inode, std::string_view domain,
                             const Extent& extent);
  /// ok or again
  template <class Extent>
  Errno try_acquire(InodeLocks& locks, LockDomain<Extent>& domain, LockIn<Extent>& wanted);
  template <class Extent>
  Errno wait(InodeLocks& locks, LockDomain<Extent>& domain, LockIn<Extent> wanted);
  /// Grants waiting requests after locks were released, and sends contention notices for the
  /// requests that still wait.
  template <class Extent>
  void serve_waiting(InodeLocks& locks);
  template <class Extent>
  void drop_of_client(InodeLocks& locks, const ClientPtr& client);

  // Changes that disconnected clients left incomplete, abandoned.cc

  void record_name_change(const Call& call, const Loc& name);
  void add_abandoned(const InodeLocks& locks, const std::optional<ClientPtr>& client,
                     std::vector<Xattrop>& xattrops) const;
  void flag_abandoned(std::vector<Xattrop> xattrops);
  /// Tells the capture of a snapshot what it must flag in its copy. Suspends.
  Result<Void> flag_in_copy();

  // Contention notices and revocation, contention.cc

  /// Appends a notice for each holder of a lock that conflicts with `wanted`.
  template <class Extent>
  void collect_notices(const InodeLocks& locks, LockDomain<Extent>& domain,
                       const LockIn<Extent>& wanted, std::vector<Event>& notices);
  void send(const std::vector<Event>& notices);
  /// Answers lag::blocks_others_ipc. cost  a pass over all locks
  Result<Ipc::Reply> check_blocks_others(const ClientPtr& client) const;
  /// Revokes the locks that conflict with `wanted` and are too old, or all conflicting locks if too
  /// many requests wait. Returns true if it revoked any; the caller then serves the queue.
  template <class Extent>
  bool revoke(const InodeLocks& locks, LockDomain<Extent>& domain, const LockIn<Extent>& wanted);
  template <class Extent>
  void revoke_for_waiting(InodeLocks& locks);
  void revoke_periodically();

  // Removal of locked inodes, removal.cc

  /// Runs the fop, which removes `victim`, when no other client holds range locks on it. Suspends.
  template <class F>
  Result<typename F::Reply> remove(Call& call, F& op, const Loc& victim);
  InodePtr find_victim(Call& call, const Loc& victim);
  Result<Void> wait_for_holders(const Call& call, InodeLocks& locks, OnFileLock on_file_lock);
  bool is_open_to(const InodeLocks& locks, const Holder& holder) const;

  // POSIX locks, posix_fops.cc

  Result<Lk::Reply> get_lock(const Call& call, const Lk& op);
  Result<Lk::Reply> set_lock(const Call& call, const Lk& op);
  /// ok or again
  Errno try_acquire(InodeLocks& locks, const PosixLock& wanted);
  Errno wait(InodeLocks& locks, const PosixLock& wanted);
  Result<Void> await_closing_holder(InodeLocks& locks, const PosixLock& wanted);
  Result<Lk::Reply> unlock(const Lk& op, const PosixLock& request);
  /// The reply has the type `unlock` only if the fd has no lock left.
  Lk::Reply reply_to_unlock(const Lk& op, const InodeLocks& locks) const;
  /// Suspends.
  bool lacks_sticky_bit(const FdPtr& fd);
  bool is_mandatory(const Lk& op) const;
  /// Returns the number that locks through this fd carry, and assigns one if necessary.
  std::uint64_t assign_fd_number(Fd& fd);
  std::uint64_t fd_number(Fd& fd) const;
  void serve_waiting_posix(InodeLocks& locks);

  // Delegations of POSIX locks, delegation.cc

  void record_use(InodeLocks& locks, const Call& call) const;
  bool may_delegate(const InodeLocks& locks, const Call& call) const;
  /// Whether the request asks for a delegation, and its client knows the same locks as the brick.
  static bool asks_for_delegation(const InodeLocks& locks, const Lk& op);
  /// Replaces all locks of the file by a delegation to the client that was granted `lock`.
  PosixLock delegate(InodeLocks& locks, PosixLock lock);
  /// Serves a request with lock_delegation::hand_back.
  Result<Lk::Reply> take_back(const Lk& op, InodeLocks& locks, PosixLock lock);
  void recall(InodeLocks& locks);
  /// Recalls the delegation, if there is one, and waits for its end or for `deadline`.
  /// errors  intr. Suspends.
  Result<Void> await_return(InodeLocks& locks, Nanos deadline);
  /// As await_return(), before the `wanted` lock is compared with the file's locks.
  Result<Void> await_return_for(const Lk& op, InodeLocks& locks, const PosixLock& wanted);
  /// Returns when no delegation can hide the caller's change from the next lock holder. Suspends.
  void recall_after_change(const Call& call, Inode& inode);
  /// Keeps the delegation of a client whose connection has ended for as long as it may be in use.
  void keep_delegation(InodeLocks& locks, const ClientPtr& gone);
  /// The caller serves the queue.
  void end_delegation(InodeLocks& locks);

  // After a restart, grace.cc

  /// Starts the grace period if the previous process granted POSIX locks. Suspends.
  Result<Void> begin_grace();
  void end_grace(const std::string& saved);
  /// ok or intr. Suspends.
  Errno wait_for_reclaims(const Lk& op);
  Errno wait_for_reclaims();
  /// Records a granted lock for the next process, and adds its receipt to the reply. May suspend.
  void record_for_restart(const Call& call, const Lk& op, const PosixLock& lock, Dict& reply);
  /// Watches the locks of a connection that has ended.
  void record_lost_locks(const InodeLocks& locks, const ClientPtr& gone);

  // Keeping and reclaiming POSIX locks, reclaim.cc

  void record_ended_locks(InodeLocks& locks);
  /// Detaches the locks that outlive the connection of `gone` from that client and from its fds.
  void keep_posix_locks(InodeLocks& locks, const ClientPtr& gone);
  /// Releases each kept lock when its time is up, beginning at `next`. Suspends until none is left.
  void expire_kept_locks(Nanos next);
  /// Removes what is kept for the owner of `request` in its range. The caller serves the queue.
  void clear_kept_locks(InodeLocks& locks, const PosixLock& request);
  void drop_unreclaimed_locks(InodeLocks& locks, std::uint64_t claimant);
  /// Returns ok, or again if another owner has the lock or may have had it since it was lost.
  /// May suspend if the request has lock_restore::key.
  Errno reclaim(InodeLocks& locks, const PosixLock& wanted, const Lk& op);

  // Moving POSIX locks to another fd or another brick, migration.cc

  Result<DictReply> get_lockinfo(Fd& fd);
  Result<Void> set_lockinfo(const Call& call, Fd& fd, std::string_view lockinfo);
  Result<std::string> lockinfo_key();
  Result<Setxattr::Reply> begin_migration(const Call& call, Inode& inode);
  Result<Setxattr::Reply> end_migration(Inode& inode, bool is_migrated);
  /// errors  remote: the locks have gone elsewhere · intr. Suspends.
  Errno wait_for_migration(InodeLocks& locks);

  // I/O under mandatory locks, mandatory.cc

  struct Io {
    Inode* inode = nullptr;
    const Fd* fd = nullptr;  ///< Null: there is none.
    std::uint64_t offset = 0, size = 0;
    bool is_write = false;
  };
  bool has_mandatory_locking() const;
  static Inode* inode_of(const FdPtr& fd) { return fd ? fd->inode().get() : nullptr; }
  /// Waits until the locks allow the I/O, or returns the error that refuses it. Suspends.
  Errno admit(const Call& call, const Io& io);
  Errno admit_enforced(InodeLocks& locks, const PosixLock& io) const;
  Errno wait_for_io(InodeLocks& locks, const PosixLock& io);
  /// Whether I/O on the file needs a lock. Suspends the first time.
  /// errors  those of reading the xattr; the next call reads it again
  Result<bool> is_enforced(Inode& inode);
  void preempt(InodeLocks& locks, const PosixLock& wanted);
  template <class F>
  Result<typename F::Reply> do_io(Call& call, F& op, const Io& io);
  /// Passes a fop that sets or removes the enforcement xattr, and caches the new state.
  template <class F>
  Result<typename F::Reply> set_enforcement(Call& call, F& op, Inode* inode, bool is_enforced);

  // Clearing locks on request, clear.cc

  /// Runs the command in a virtual xattr's name; returns nothing for other names. Suspends.
  std::optional<Result<DictReply>> clear(const Call& call, Inode* inode, const std::string& name,
                                         const Dict& xdata);
  template <class Extent>
  void clear_in_domains(InodeLocks& locks, ClearCommand& command);
  void clear_posix(const Call& call, InodeLocks& locks, ClearCommand& command);
  std::string describe(const ClearCommand& command);
  /// Returns the pathinfo of the brick's root. Suspends.
  Result<std::string> pathinfo();

  // Log lines of option trace, trace.cc

  template <class Extent>
  void trace(std::string_view what, const Call& call, const Inode& inode, LockAction ask,
             const Extent& extent, std::string_view domain) const;
  void trace(std::string_view what, const Call& call, const Lk& op) const;

  // Counts in replies, counts.cc

  template <class F>
  Result<typename F::Reply> pass_with_counts(Call& call, F& op);
  void add_counts(const CountRequest& asked, Inode* inode, Dict& counts) const;
  /// `found` is the inode that the name leads to, or null if the reply does not say.
  void add_counts(const CountRequest& asked, const Loc& loc, const InodePtr& found,
                  Dict& counts) const;
  /// An entry that has no lock may get no counts.
  void add_counts(const CountRequest& asked, std::vector<DirEntry>& entries) const;
  template <class F>
  void add_counts_of(const CountRequest& asked, const F& op, typename F::Reply& reply) const;

  Options options_;
  Mandatory mode_ = Mandatory::off;
  std::list<InodePtr> locked_;                ///< Inodes that have locks.
  std::list<std::vector<Xattrop>> flagging_;  ///< What flag_abandoned() is sending.
  ClientLockCounts range_lock_counts_;
  bool revoker_runs_ = false;
  Nanos grace_ends_{0};
  bool has_granted_posix_ = false;
  ChangeOrder change_order_;
  LockHistory history_;
  LockReceipts receipts_;
  Mutex saving_receipts_;
  bool expires_kept_locks_ = false;  ///< expire_kept_locks() is running.
};

template <class F>
Result<typename F::Reply> Locks::pass_in_order(Call& call, F& op, const Effects& effects) {
  // The additions of xattrops have the same result in any order.
  if (AnyOf<F, Xattrop, Fxattrop> || !call.client) return pass_with_counts(call, op);
  ChangeOrder::Place place(change_order_, *call.client, effects);
  if (place.wait_for_earlier_changes() == Wake::canceled) return raise(Errno::intr);
  return pass_with_counts(call, op);
}

template <class F>
Result<typename F::Reply> Locks::pass_with_counts(Call& call, F& op) {
  if (op.xdata.empty()) return next(call, op);
  const CountRequest asked = CountRequest::in(op.xdata);
  if (!asked.any()) return next(call, op);
  Result<typename F::Reply> reply = next(call, op);
  if (reply) add_counts_of(asked, op, *reply);
  return reply;
}

template <class F>
void Locks::add_counts_of(const CountRequest& asked, const F& op, typename F::Reply& reply) const {
  if constexpr (FdFop<F>) {
    add_counts(asked, op.fd ? op.fd->inode().get() : nullptr, reply.xdata);
    if constexpr (AnyOf<F, Readdir, Readdirp>) add_counts(asked, reply.entries);
  } else if constexpr (LocFop<F>) {
    InodePtr found;
    if constexpr (requires { reply.stat.gfid; })
      if (!reply.stat.gfid.is_null()) found = inodes().find(reply.stat.gfid);
    add_counts(asked, op.loc, found, reply.xdata);
  } else if constexpr (AnyOf<F, Rename, Link>) {
    add_counts(asked, op.from, {}, reply.xdata);
    add_counts(asked, op.to, {}, reply.xdata);
  }
}

}  // namespace ashlar::locks
