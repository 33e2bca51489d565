#pragma once

#include "core/xlator.h"
#include "xlators/features/shard/file_state.h"
#include "xlators/features/shard/store.h"

namespace ashlar::shard {

/// How long files are, kept in an xattr of each that clients add to.
///
/// Whoever changes a size knows it: he holds a lock at the bricks, so that two clients that write to
/// the end of one file do not both add what only one of them adds. The lock is kept while it is
/// used, and for a moment after it; a client that waits for it gets it at once. GlusterFS's clients
/// take no such lock: beside one of them, only one client may make a file longer.
class SizeKeeper {
 public:
  SizeKeeper(Xlator& owner, Store& store, const Log& log)
      : owner_(owner), store_(store), log_(log) {}

  /// The right to change a file's size, as long as it lives. Who has one must not ask for another one: it may be due
  /// to be given back.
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

   private:
    FileStatePtr state_;
  };

  /// Suspends; cost 0 while the lock is kept, else 1 round trip
  Result<Hold> hold(const Call& caller, const File& file);
  /// Asks the bricks for size and attributes. Suspends; cost 1 round trip, after a change that failed 2
  Result<Void> refresh(const Call& caller, const File& file);
  /// For who holds the size. Suspends; cost 0 when it is known, else 1 round trip
  Result<Void> ensure_size_known(const Call& caller, const File& file);
  /// Notes that there may be shards up to block `last` from now on, before the file is so long. The size is held.
  /// Suspends; cost 0, or 1 round trip for a new block
  Result<Void> reach(const Call& caller, const File& file, std::uint64_t last);
  /// The same when there are none any more behind block `last`.
  Result<Void> lower_reach(const Call& caller, const File& file, std::uint64_t last);
  /// A brick told the sizes; `asked` is what changes() was when it was asked.
  void observe(FileState& state, const Sizes& sizes, std::uint64_t asked) {
    const SizeLock& lock = state.size_lock;
    // Who holds the size knows better than an answer that his own changes have overtaken. What clients
    // of GlusterFS do meanwhile, only the bricks tell.
    if (lock.is_held && lock.is_size_known && asked != changes_) return;
    if (sizes.size != state.stat.size)
      state.record_unknown_from(std::min(sizes.size, state.stat.size) / state.block_size);
    adopt_sizes(state, sizes, 0);
  }
  /// Grows when this client begins or ends to change a size.
  std::uint64_t changes() const { return changes_; }
  /// Makes the file at least `end` long and adds `blocks` to what it takes. With several callers at
  /// once, one tells the bricks of all. `held`: what the caller holds, if anything.
  /// Suspends; cost 1 round trip; 3 more when the file turns out to have been cut by another client
  Result<Void> count(const Call& caller, const File& file, std::uint64_t end, std::int64_t blocks,
                     const Hold* held);
  /// The file is this long now, and takes `blocks` more. The size is held and known. Should the
  /// connection be lost, its end tells whether that was done. Suspends; cost 1 round trip
  Result<Void> set(const Call& caller, const File& file, std::uint64_t size, std::int64_t blocks);

  /// The lock is given back once nobody here uses it.
  static void request_release(FileState& state) {
    state.size_lock.is_due = true;
    state.size_lock.changed.notify_all();
  }
  /// Name of the locks at the bricks.
  std::string domain() const { return owner_.name() + ":size"; }
  /// All locks are given back. Suspends
  void close() { nursery_.close(); }

 private:
  void adopt_sizes(FileState& state, const Sizes& sizes, std::uint64_t own_truncations);
  Result<Void> take(const Call& caller, const File& file);
  Result<Void> resolve_doubtful_sizes(const Call& caller, const File& file);
  Result<Void> add(const Call& caller, const File& file, std::int64_t bytes, std::int64_t blocks);
  Result<Void> commit_count(const Call& caller, const File& file, const Count& count);
  Result<Void> store_reach(const Call& caller, const File& file, std::uint64_t last);
  void release_when_idle(const InodePtr& inode, const FileStatePtr& state);
  void unlock(const InodePtr& inode, FileState& state);
  Result<Entrylk::Reply> lock(const InodePtr& inode, FileState& state, EntrylkCmd cmd);

  Xlator& owner_;
  Store& store_;
  const Log& log_;
  std::uint64_t changes_ = 0;
  Nursery nursery_;
};

}  // namespace ashlar::shard
