// Moves open files and their locks from one graph to the next. See docs/internals/clients.md.
#pragma once

#include "core/graph.h"
#include "xlators/mount/front/lock_records.h"
#include "xlators/mount/front/sync_errors.h"

namespace ashlar::front {

/// How long a graph switch waits for the requests in flight on the old graph.
inline constexpr Nanos switch_timeout = std::chrono::seconds(5);

/// Opens on `graph` an object that was open with `flags` on another graph. Suspends.
/// errors  those of OPEN or OPENDIR; an unlinked file is not an error if the bricks still have it
Result<FdPtr> open_by_gfid(Graph& graph, Call& call, const InodePtr& inode, std::int32_t flags,
                           bool is_dir);

/// How often a file that awaits its brick is tried while no request needs it.
inline constexpr Nanos reopen_interval = std::chrono::seconds(1);

/// Whether a file that could not be opened for this reason can be once its bricks are back.
bool is_outage(const Error& error);
/// Returns an fd that stands for the file of `old` on `graph`, and that no translator has opened.
FdPtr unopened_fd(Graph& graph, Fd& old);
/// Opens the file of such an fd. Suspends.
/// errors  as open_by_gfid
Result<FdPtr> open_again(Graph& graph, const FdPtr& unopened);

// The steps of a transfer. A restart of a mount takes them in two processes.

/// Whether `graph` has acknowledged a change of the file that the bricks do not have, and whose
/// loss it has not reported.
bool has_unwritten_changes(Graph& graph, const Gfid& file);

/// Waits for the changes that `graph` has logged under write delegations, and moves their
/// unreported errors to `sync_errors`. Suspends.
void keep_failed_changes(Graph& graph, SyncErrors& sync_errors);

/// Syncs what was written through `fd`, for the last time on its graph. Suspends.
Result<Void> sync_for_handover(Graph& graph, const FdPtr& fd);
/// Returns the value with which the bricks move the locks of `fd`, or nothing if they cannot.
/// Suspends.
/// errors  badfd: the locks were lost earlier
Result<std::string> read_lockinfo(Graph& graph, const FdPtr& fd);
/// Has the bricks move those locks to `fd`, so that no other client can take one in between. A
/// failure is only logged, because reclaim_lock() must follow in any case. Suspends.
void move_locks_to(Graph& graph, const FdPtr& fd, const std::string& lockinfo, const Log& log);
/// Requests a lock that the application holds. Where the bricks have moved it, that changes nothing
/// there, but the graph learns what to reclaim after a reconnect. Suspends.
/// follows_crash  the process that had the lock may have lost it; see lock_resume::key
/// errors  again: another client has the lock · those of LK
Result<Void> reclaim_lock(Graph& graph, const FdPtr& fd, const LockRecord& record,
                          bool follows_crash = false);

/// Gives `next` all that `from` owes to later syncs, also for closed files. Call it once, after the
/// open files have moved. cost  linear in the number of cached inodes
void take_over_ledgers(Graph& from, Graph& next);

/// Transfers open files from one graph to the next.
class Handover {
 public:
  Handover(Graph& from, Graph& next, SyncErrors& sync_errors, const Log& log)
      : from_(from), next_(next), sync_errors_(sync_errors), log_(log) {}

  /// Syncs what was written through `old`, opens the file on the next graph, and transfers `locks`,
  /// which were granted through `old`. A disk error of the sync is kept in `sync_errors`. Suspends.
  /// errors  those of OPEN, OPENDIR or LK, which are also logged. Unless awaits_brick(), the caller
  ///         must fail every later request on the file, or the application would go on without its
  ///         locks
  Result<FdPtr> file(const FdPtr& old, bool is_dir, const std::vector<LockRecord>& locks);
  /// Whether file() could not deliver acknowledged writes. `sync_errors` then has an error for the
  /// next fsync, and the caller must also fail the descriptor's close.
  bool has_lost_writes() const { return has_lost_writes_; }
  /// Whether file() has failed only because bricks are unreachable, and no lock is lost. The caller
  /// then keeps the descriptor, and uses open_again() until that succeeds or the file is gone.
  bool awaits_brick() const { return awaits_brick_; }

 private:
  void sync(const FdPtr& old);
  Result<Void> move_locks(const FdPtr& old, const FdPtr& fd, const std::vector<LockRecord>& locks);

  Graph& from_;
  Graph& next_;
  SyncErrors& sync_errors_;
  const Log& log_;
  bool has_lost_writes_ = false;
  bool awaits_brick_ = false;
};

}  // namespace ashlar::front
