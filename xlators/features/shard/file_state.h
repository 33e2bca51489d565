// The state that a client caches for each sharded file.
#pragma once

#include <algorithm>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "core/inode.h"
#include "core/sync.h"
#include "xlators/cluster/common/sync_ledger.h"
#include "xlators/features/shard/format.h"

namespace ashlar::shard {

/// A reader-writer lock for fibers. A waiting writer blocks new readers.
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

/// This client's lock on the file's size at the bricks; see SizeKeeper.
struct SizeLock {
  bool is_held = false;
  bool is_size_known = false;  ///< FileState::stat has the size, which no other client can change.
  bool is_tail_clear = false;  ///< No block has data beyond the end of the file.
  bool is_due = false;         ///< To be released as soon as it has no users.
  std::uint32_t users = 0;
  LkOwner owner;
  Nanos requested_at{0};  ///< A connection that is newer than this does not have the lock.
  Nanos since{0}, last_use{0};
  Mutex turn;  ///< Held while the lock is acquired or released.
  Condition changed;
};

/// The growth of all writers that waited for the previous size update, sent as one request.
struct Count {
  std::uint64_t end = 0;  ///< The minimum size of the file.
  std::int64_t blocks = 0;
  std::optional<Result<Void>> outcome;
};

using ledger::WrittenShard;

/// The cached state of a sharded file. It is shared because a request may outlive the inode's slot.
struct FileState {
  FileState(std::uint64_t bytes, Inode& inode)
      : block_size(bytes), unsynced(ledger::Ledger::of(inode).written_shards()) {}

  const std::uint64_t block_size;
  /// The attributes of the whole file, as last seen.
  Iatt stat;
  std::uint64_t truncations = 0;
  /// SizeKeeper::changes() when this client last began or ended an update or read the size under
  /// its lock, and when the cached size or count of truncations last changed.
  std::uint64_t size_owned_at = 0, size_changed_at = 0;
  Nanos size_read_at = Nanos::min();  ///< When the last request that returned the size was sent.
  Mutex reading_size;
  Nanos posix_locked_at{0};  ///< When this client was last granted a POSIX lock on the file.
  /// A size update failed, so replicas may differ. They are made equal before the next read.
  bool has_doubtful_sizes = false;
  /// The size on which the replicas are known to agree. A size that was only read may come from an
  /// interrupted update, which heal can undo.
  std::uint64_t confirmed_size = 0;
  /// The offsets and ends of the writes in progress; see PendingWrite.
  std::list<std::pair<std::uint64_t, std::uint64_t>> pending_writes;
  /// An update that extends the file from `size` has failed. Its blocks are still to be added if
  /// the size turns out to be unchanged.
  struct FailedGrowth {
    std::uint64_t size = 0;
    std::int64_t blocks = 0;
  } failed_growth;
  std::uint64_t sent_size_updates = 0;  ///< Counts the requests that may have changed the size.
  /// Shared by writes; exclusive for truncation and append.
  SharedMutex data;
  SizeLock size_lock;
  /// The value of reach_key. Valid while the size lock is held.
  std::uint64_t reach = 0;
  /// The last value that this client has stored. One that it has only read may be the result of a
  /// failed update, which heal can undo.
  std::uint64_t stored_reach = 0;
  Mutex reaching;
  Mutex counting;
  std::shared_ptr<Count> next_count;
  /// The bytes that the file's quotas left at the last reply; empty if it has no quota.
  std::optional<std::int64_t> quota_room;
  /// Allocated blocks whose addition was refused. The next update includes them.
  std::int64_t refused_blocks = 0;
  /// Shards written since the last fsync, by their gfids. They are part of the file's ledger.
  const std::shared_ptr<ledger::WrittenShards> unsynced;
  /// Shards from this index on may have unsynced writes of which this client has no record.
  std::optional<std::uint64_t> unknown_from = 1;
  /// The value of Sizes::write_stamp unless another client has changed it since the last fsync.
  /// Protected by `syncing`.
  std::uint64_t write_stamp = 0;
  /// When an fsync last compared it, and the sync_keys::series of that request.
  Nanos stamp_compared_at = Nanos::min();
  std::optional<std::int64_t> stamp_series;
  /// Counts the additions to `unsynced`, and those that this client has announced with the stamp.
  std::uint64_t shard_changes = 0, announced_changes = 0;
  /// Counts changes of the size and the reach, and the times of synchronous writes. They are
  /// durable when the two numbers are equal.
  std::uint64_t size_changes = 1, synced_size_changes = 0;
  Mutex syncing;
  Mutex syncing_attributes;  ///< Synchronous writes take it while they hold the other locks.
  /// The time of the last write that did not touch block 0, and whether block 0 has that mtime.
  std::optional<FileTime> written_at;
  bool is_time_stored = false;
  FileTime stored_time;  ///< The last such time that block 0 has received.
  Nanos time_stored_at = Nanos::min();
  bool has_timer = false;
  Mutex timing;
  /// Set once the file is unlinked: the size that its removal marker is known to cover.
  std::optional<std::uint64_t> marker_size;
  /// Expires when this client is no longer removing a name of the file.
  std::weak_ptr<const Void> removal;

  void record_unsynced(const InodePtr& shard, std::uint64_t index) {
    record_unsynced({.inode = shard, .index = index, .truncations = truncations});
  }
  void record_unsynced(const WrittenShard& shard) {
    WrittenShard& known = unsynced->try_emplace(shard.inode->gfid(), shard).first->second;
    if (shard.is_acknowledged) known = shard;
    ++shard_changes;
  }
  void record_unknown_from(std::uint64_t index) {
    unknown_from = std::max<std::uint64_t>(1, std::min(index, unknown_from.value_or(index)));
  }
  /// Whether a change at `offset` could expose data that lies beyond the end of the file.
  bool may_expose_tail(std::uint64_t offset) const {
    return offset > stat.size && !(size_lock.is_held && size_lock.is_tail_clear);
  }
  /// The last block that may get a shard, because the removal of the file is certain to find it.
  std::uint64_t last_admitted() const {
    return std::max(last_block(stat.size, block_size), std::min(reach, stored_reach));
  }
  /// The file size that covers every shard that this client knows may exist.
  std::uint64_t covered() const { return std::max(stat.size, (reach + 1) * block_size); }
  Sizes sizes() const {
    return {.size = stat.size, .blocks = stat.blocks, .truncations = truncations};
  }
  void set_sizes(const Sizes& sizes) {
    if (sizes.size != stat.size || sizes.truncations != truncations) ++size_changes;
    confirmed_size = sizes.truncations == truncations ? std::min(confirmed_size, sizes.size) : 0;
    stat.size = sizes.size;
    stat.blocks = sizes.blocks;
    truncations = sizes.truncations;
  }
  /// Whether this client changes, or has changed, the times of block 0 after a request that it sent
  /// at `sent`.
  bool stores_time_after(Nanos sent) const {
    return (written_at && !is_time_stored) || time_stored_at >= sent;
  }
  /// Updates `stat` from the attributes of block 0.
  void observe(const Iatt& base) {
    if (!base.is_valid()) return;
    const Sizes known = sizes();
    stat = base;
    stat.size = known.size;
    stat.blocks = known.blocks;
    if (!written_at || *written_at <= stat.mtime) return;
    // A reply that predates the stored time may arrive after the store. An mtime that was set
    // explicitly since then has a later ctime.
    if (!is_time_stored || stat.ctime < *written_at) stat.mtime = *written_at;
    stat.ctime = std::max(stat.ctime, *written_at);
  }
};

/// The shards that one request has changed. They are recorded as unsynced when the request ends,
/// because an fsync that began earlier need not have covered them.
class ChangedShards {
 public:
  explicit ChangedShards(FileState& state) : state_(state) {}
  ~ChangedShards() {
    for (const WrittenShard& shard : shards_) state_.record_unsynced(shard);
  }
  ChangedShards(const ChangedShards&) = delete;
  ChangedShards& operator=(const ChangedShards&) = delete;

  void add(const InodePtr& shard, std::uint64_t index) {
    shards_.push_back({.inode = shard,
                       .index = index,
                       .truncations = state_.truncations,
                       .is_acknowledged = false});
  }
  /// Call this when the request has succeeded for the bytes of the file before `end`.
  void acknowledge(std::uint64_t end) {
    for (WrittenShard& shard : shards_)
      shard.is_acknowledged = shard.index * state_.block_size < end;
  }
  /// Call this instead if the request has synced the shards itself.
  void set_synced() { shards_.clear(); }

 private:
  FileState& state_;
  std::vector<WrittenShard> shards_;
};

/// A write from its first request until the size covers it. A client notices another client's
/// truncation when a write lengthens a block, but only the first of several writes may do so.
class PendingWrite {
 public:
  PendingWrite(FileState& state, std::uint64_t offset, std::uint64_t end)
      : state_(state),
        own_(state.pending_writes.emplace(state.pending_writes.end(), offset, end)) {}
  /// After a failure, the next write reads the size, because it may find the block long enough.
  ~PendingWrite() {
    state_.pending_writes.erase(own_);
    if (!is_covered_) state_.confirmed_size = 0;
  }
  PendingWrite(const PendingWrite&) = delete;
  PendingWrite& operator=(const PendingWrite&) = delete;

  /// Whether another write in progress may have lengthened a block to `end`, an offset in the file.
  bool may_follow_growth(std::uint64_t end) const {
    return std::ranges::any_of(state_.pending_writes, [&](const auto& other) {
      return &other != &*own_ && other.first < end && end <= other.second;
    });
  }
  void set_covered() { is_covered_ = true; }

 private:
  FileState& state_;
  decltype(FileState::pending_writes)::iterator own_;
  bool is_covered_ = false;
};

using FileStatePtr = std::shared_ptr<FileState>;

/// The slot of an inode. The state is null if the file is not sharded.
struct KnownFile final : Slot {
  FileStatePtr state;
};

/// The file that a request operates on.
struct File {
  InodePtr inode;
  FdPtr fd;            ///< The fd of block 0; anonymous if the request has none.
  FileStatePtr state;  ///< Null if the file is not sharded.
  bool appends = false;
  bool has_locks = false;  ///< The fd has POSIX locks, which are on block 0.

  const Gfid& gfid() const { return inode->gfid(); }
  std::uint64_t block_size() const { return state->block_size; }
};

}  // namespace ashlar::shard
