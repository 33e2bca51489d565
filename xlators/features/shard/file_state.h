#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "core/inode.h"
#include "core/sync.h"
#include "xlators/features/shard/format.h"

namespace ashlar::shard {

/// Many share it, or one has it alone; who wants it alone does not wait for newcomers.
class SharedMutex {
 public:
  /// Suspends, as lock does. Not interruptible.
  void lock_shared() {
    Shield shield;
    changed_.wait_until([this] { return !is_alone_ && waiting_ == 0; });
    ++sharing_;
  }
  void unlock_shared() {
    --sharing_;
    changed_.notify_all();
  }
  void lock() {
    Shield shield;
    ++waiting_;
    changed_.wait_until([this] { return !is_alone_ && sharing_ == 0; });
    --waiting_;
    is_alone_ = true;
  }
  void unlock() {
    is_alone_ = false;
    changed_.notify_all();
  }

 private:
  std::uint32_t sharing_ = 0, waiting_ = 0;
  bool is_alone_ = false;
  Condition changed_;
};

/// The lock on the file's size that this client holds at the bricks, see SizeKeeper.
struct SizeLock {
  bool is_held = false;
  bool is_size_known = false;  ///< FileState::stat has the size, and nobody else changes it.
  bool is_due = false;         ///< To be given back as soon as nobody here uses it.
  std::uint32_t users = 0;
  /// How often it was asked for. A request that was answered with a lost connection may have been granted elsewhere, and
  /// who asks again has the lock twice.
  std::uint32_t requests = 0;
  LkOwner owner;
  Nanos since{0}, last_use{0};
  Mutex turn;  ///< Who takes it or gives it back.
  Condition changed;
};

/// Growth that one request tells the bricks, for all who waited for the one before.
struct Count {
  std::uint64_t end = 0;  ///< The file is at least so long.
  std::int64_t blocks = 0;
  std::optional<Result<Void>> outcome;
};

/// A shard with writes that are not synced.
struct WrittenShard {
  InodePtr inode;  ///< Translators below note in it whether a brick has lost those writes.
  std::uint64_t index = 0;
  std::uint64_t truncations = 0;  ///< Of the file, at the last write.
};

/// What is known of a sharded file. Shared, as requests may outlast what their graph keeps.
struct FileState {
  explicit FileState(std::uint64_t bytes) : block_size(bytes) {}

  const std::uint64_t block_size;
  /// The file's attributes as callers see them, when they were last seen.
  Iatt stat;
  std::uint64_t truncations = 0;
  /// A change of the sizes failed: copies may differ, and are made equal before they are read again.
  bool has_doubtful_sizes = false;
  /// Writers share it; who cuts the file, or appends, is alone.
  SharedMutex data;
  SizeLock size_lock;
  /// What reach_key says; for who holds the size.
  std::uint64_t reach = 0;
  Mutex reaching;
  Mutex counting;
  std::shared_ptr<Count> next_count;
  /// Shards written since the last fsync, by their gfids.
  std::map<Gfid, WrittenShard> unsynced;
  /// Shards from this index on may have unsynced writes of which this client has no record.
  std::optional<std::uint64_t> unknown_from = 1;
  /// Counts changes of the size and the reach; they are durable when the two numbers are equal.
  std::uint64_t size_changes = 1, synced_size_changes = 0;
  /// Counts how often written data was found lost. Each open fd reports that once.
  std::uint64_t losses = 0;
  Errno last_loss = Errno::ok;
  Mutex syncing;
  /// When other blocks than the first were written last, and whether that one has been told.
  std::optional<FileTime> written_at;
  bool is_time_stored = false;
  bool has_timer = false;
  Mutex timing;
  /// The file has lost its last name; its mark, as far as that is known here, says that it is so long.
  std::optional<std::uint64_t> marker_size;

  void record_unsynced(const InodePtr& shard, std::uint64_t index) {
    unsynced[shard->gfid()] = {.inode = shard, .index = index, .truncations = truncations};
  }
  void record_unknown_from(std::uint64_t index) {
    unknown_from = std::max<std::uint64_t>(1, std::min(index, unknown_from.value_or(index)));
  }
  void record_loss(Errno code) {
    ++losses;
    last_loss = code;
  }
  Sizes sizes() const { return {.size = stat.size, .blocks = stat.blocks, .truncations = truncations}; }
  void set_sizes(const Sizes& sizes) {
    if (sizes.size != stat.size) ++size_changes;
    stat.size = sizes.size;
    stat.blocks = sizes.blocks;
    truncations = sizes.truncations;
  }
  /// The attributes of block 0 came.
  void observe(const Iatt& base) {
    if (!base.is_valid()) return;
    const Sizes known = sizes();
    stat = base;
    stat.size = known.size;
    stat.blocks = known.blocks;
    if (!written_at || *written_at <= stat.mtime) return;
    // An answer from before it was stored may come after that; a date that somebody set since has a later ctime.
    if (!is_time_stored || stat.ctime < *written_at) stat.mtime = stat.ctime = *written_at;
  }
};

using FileStatePtr = std::shared_ptr<FileState>;

/// What an inode carries. A null state: the file lies in one piece.
struct KnownFile final : Slot {
  FileStatePtr state;
};

/// A file that a request is about.
struct File {
  InodePtr inode;
  FdPtr fd;            ///< Of block 0; anonymous when the request has none.
  FileStatePtr state;  ///< Null: not sharded.
  bool appends = false;

  const Gfid& gfid() const { return inode->gfid(); }
  std::uint64_t block_size() const { return state->block_size; }
};

}  // namespace ashlar::shard
