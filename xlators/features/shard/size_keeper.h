// The size protocol of sharded files. See docs/internals/sharding.md.
#pragma once

#include "core/runtime/reached.h"
#include "core/xlator.h"
#include "xlators/cluster/common/lock/on_all_children.h"
#include "xlators/features/shard/file_state.h"
#include "xlators/features/shard/store.h"

namespace ashlar::shard {

/// Maintains the size of each file in an xattr to which clients add differences.
///
/// A client changes the size only under a lock at the bricks, and reads the size under that lock
/// first. Otherwise two clients that extend one file would both add the same growth. The lock is
/// kept while it is in use and briefly afterwards, and is released early when another client waits.
/// It is held on every subvolume, so that no change can outlive it (on_all_children.h).
/// GlusterFS clients take no such lock, so while one is writing, only one client may extend a file.
///
/// The lock also covers every change of a shard through an fd that has POSIX locks. Those are on
/// the bricks of block 0 only, and can be lost while the change is on its way to another brick.
class SizeKeeper {
 public:
  /// How long reads and overwrites rely on a size that was read without the lock. An interrupted
  /// truncation leaves the blocks as they were, so only the size reveals it.
  static constexpr Nanos size_age_max = std::chrono::milliseconds(20);

  SizeKeeper(Xlator& owner, Store& store, const Log& log)
      : owner_(owner), store_(store), log_(log) {}

  /// A reference to the size lock. Its owner must not request a second one: that would deadlock if
  /// the lock is due for release.
  class Hold {
   public:
    explicit Hold(FileStatePtr state) : state_(std::move(state)) {}
    Hold(Hold&&) noexcept = default;
    Hold& operator=(Hold&& other) noexcept {
      std::swap(state_, other.state_);
      return *this;
    }
    ~Hold() {
      if (!state_) return;
      --state_->size_lock.users;
      state_->size_lock.changed.notify_all();
    }
    /// Returns the call for a change that is right only at the size that was read under the lock.
    /// Such a change fails with notconn on a brick that has lost the lock.
    Call guard(const Call& call) const {
      return cluster::relying_on_locks(call, state_->size_lock.requested_at);
    }
    /// As guard(), for a change that relies on the size lock only if its fd has POSIX locks.
    Call guard_if_locked(const Call& call, const File& file) const {
      return file.has_locks ? guard(call) : call;
    }

   private:
    FileStatePtr state_;
  };

  /// Acquires the size lock. Suspends; cost 0 while the lock is cached, else 1 round trip
  Result<Hold> hold(const Call& caller, const File& file);
  /// Runs `work(const Hold&)` under the size lock. If `work` fails with notconn, the lock may be
  /// lost, so `work` starts again under a new one.
  /// errors  as `work` and check_posix_locks. Suspends; cost that of hold and `work`
  template <class Work>
  std::invoke_result_t<Work, const Hold&> with_lock(const Call& caller, const File& file,
                                                    Work work) {
    constexpr int attempts_max = 3;
    for (int attempt = 1;; ++attempt) {
      TRY(std::optional<Hold> held, hold(caller, file));
      // Only now, because the POSIX locks may have gone to the last holder of the size lock.
      const Result<Void> checked = check_posix_locks(caller, file);
      auto outcome = checked ? work(*held) : std::unexpected(checked.error());
      if (outcome || outcome.error() != Errno::notconn) return outcome;
      held.reset();
      request_release(*file.state);
      if (attempt == attempts_max) return outcome;
      reached("shard: an operation starts over because its lock may be lost");
      await_release(*file.state);
    }
  }
  /// Shards are reached through anonymous fds, which would not notice that a POSIX lock is lost.
  /// errors  badfd: the fd has lost a POSIX lock · notconn: it may have. May suspend; cost 0
  Result<Void> check_posix_locks(const Call& caller, const File& file);
  /// Waits for the changes that the former holders of this client's POSIX locks have on their way.
  /// The caller does not hold the size lock.
  /// Suspends; cost 0, or up to 2 round trips for the first call after a POSIX lock was granted
  Result<Void> await_last_holder(const Call& caller, const File& file);
  /// Reads the size and the attributes from the bricks.
  /// Suspends; cost 1 round trip, or 2 after a failed size update
  Result<Void> refresh(const Call& caller, const File& file);
  /// Whether a request that begins at `now` may rely on the cached size.
  static bool is_recent(const FileState& state, Nanos now);
  /// As refresh(), unless the size is recent. Concurrent callers share one request.
  Result<Void> ensure_size_recent(const Call& caller, const File& file);
  /// The caller holds the size lock.
  /// Suspends; cost 0 if the size is known, else 1 round trip, or 2 with replicas
  Result<Void> ensure_size_known(const Call& caller, const File& file);
  /// Records that shards may exist up to block `last`, before the size covers them. The caller
  /// holds the size lock. Suspends; cost 0, or 1 round trip for a new block
  Result<Void> reach(const Call& caller, const File& file, std::uint64_t last);
  /// Caches the sizes from a reply. `asked` is the value of changes() when the request was sent.
  void observe(FileState& state, const Sizes& sizes, std::uint64_t asked);
  /// A logical clock for FileState::size_owned_at and size_changed_at.
  std::uint64_t changes() const { return changes_; }
  /// Extends the file to at least `end` and adds `blocks` to its allocation. Concurrent callers are
  /// batched into one request. `held` is the caller's lock. Without one, the size is only read.
  /// Suspends; cost 1 round trip
  Result<Void> count(const Call& caller, const File& file, std::uint64_t end, std::int64_t blocks,
                     const Hold* held);
  /// Makes sure that no heal can reduce the size below `end`, up to which the caller has written.
  /// Without `held`, the size may turn out to be lower.
  /// Suspends; cost 0, or 2 round trips for the first write within a size that another client set
  Result<Void> confirm(const Call& caller, const File& file, std::uint64_t end, const Hold* held);
  /// Commits a truncation to a lower size. The reach and the allocation keep covering the data
  /// beyond it. The caller holds the size lock and knows the size.
  /// errors  as truncate(). Suspends; cost 1 or 2 round trips
  Result<Void> shrink(const Call& caller, const File& file, std::uint64_t size);
  /// Records that no data is left beyond the end, so that other clients forget the removed shards.
  /// `blocks` is what the removal is known to have added to the allocation. The caller holds the
  /// size lock. Suspends; cost 1 or 2 round trips
  Result<Void> record_clear_tail(const Call& caller, const File& file, std::int64_t blocks);
  /// Adds to Sizes::write_stamp, which needs no lock. Suspends; cost 1 round trip
  Result<Void> add_to_write_stamp(const Call& caller, const File& file, std::uint64_t step) {
    TRY_VOID(add_constant(caller, file, {.write_stamp = step}));
    return Void{};
  }
  /// Sets the size and adds `blocks` to the allocation. The caller holds the size lock and knows
  /// the size.
  /// errors  notconn: the lock may be lost, and the update may have been applied
  /// Suspends; cost 1 round trip, 2 or 3 if the size stays the same
  Result<Void> truncate(const Call& caller, const File& file, std::uint64_t size,
                        std::int64_t blocks);

  /// Has the lock released as soon as it has no users.
  static void request_release(FileState& state) {
    state.size_lock.is_due = true;
    state.size_lock.changed.notify_all();
  }
  /// The lock domain at the bricks.
  std::string domain() const { return owner_.name() + ":size"; }
  /// Releases all locks. Suspends
  void close() { nursery_.close(); }

 private:
  void adopt_sizes(FileState& state, const Sizes& sizes, std::uint64_t own_truncations);
  Result<Void> read_size(const Call& caller, const File& file, Fstat op);
  Result<Void> take(const Call& caller, const File& file);
  Result<Fxattrop::Reply> add_constant(const Call& caller, const File& file, const Sizes& change);
  Result<Void> make_replicas_agree(const Call& caller, const File& file);
  Result<Void> set(const Call& caller, const File& file, std::uint64_t size, std::int64_t blocks);
  Result<Void> add(const Call& caller, const File& file, std::int64_t bytes, std::int64_t blocks);
  Result<Void> commit_count(const Call& caller, const File& file, const Count& count);
  Result<Void> store_reach(const Call& caller, const File& file, std::uint64_t last,
                           bool frees_space = false);
  void release_when_idle(const InodePtr& inode, const FileStatePtr& state);
  static void await_release(FileState& state);
  static Call under_lock(const Call& caller, const FileState& state);
  void unlock(const InodePtr& inode, FileState& state);
  Result<Entrylk::Reply> lock(const InodePtr& inode, FileState& state, EntrylkCmd cmd);

  Xlator& owner_;
  Store& store_;
  const Log& log_;
  std::uint64_t changes_ = 0;
  Nursery nursery_;
};

}  // namespace ashlar::shard
