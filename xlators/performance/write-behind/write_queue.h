// The per-file queue of performance/write-behind.
#pragma once

#include <cstdint>
#include <limits>
#include <list>
#include <optional>
#include <vector>

#include "core/call.h"
#include "core/fops.h"
#include "core/log.h"
#include "core/sync.h"
#include "xlators/performance/write-behind/merged_data.h"

namespace ashlar::write_behind {

/// Bytes [start, end) of a file.
struct Range {
  std::uint64_t start = 0;
  std::uint64_t end = std::numeric_limits<std::uint64_t>::max();
  bool overlaps(const Range& other) const { return start < other.end && other.start < end; }
};

/// The settings that all queues of a graph share.
struct Policy {
  std::uint64_t window = 0;          ///< Unwritten bytes per file at which writers wait.
  std::uint64_t aggregate_size = 0;  ///< Adjacent writes are merged up to this size.
  bool trickles = true;              ///< A small write is sent at once if no write is in flight.
  bool keeps_order = false;          ///< No write passes another one.
  /// A file is a stream once so much was written to it. A write of this size may then be sent while
  /// the one before it is in flight.
  std::uint64_t stream_bytes = 1 << 20;
};

class WriteQueue;

/// The interface through which a queue uses its translator.
class Outlet {
 public:
  /// Sends a write to the bricks. Suspends.
  virtual Result<Write::Reply> write_through(Call& call, Write& op) = 0;
  /// Runs `task` on a fiber of its own.
  virtual void spawn(Task task) = 0;
  /// Counts a completed write, and returns the total over all queues.
  virtual std::uint64_t count_ended() = 0;
  /// Acknowledged data that process `pid` wrote through `fd` is discarded because of `error`.
  virtual void data_lost(Fd& fd, std::int32_t pid, const Error& error) = 0;
  /// A queue is registered exactly while it is not empty.
  virtual void register_queue(WriteQueue& queue) = 0;
  virtual void unregister_queue(WriteQueue& queue) = 0;
  virtual Lane& queue_lane() const = 0;
  virtual const Log& log() const = 0;

  /// Bytes acknowledged and not written, in all queues. The queues keep the count.
  std::uint64_t unwritten_total = 0;
  /// When a fop last had to wait for a short write and then for the write that continued it.
  Nanos split_write_at = Nanos::min();

 protected:
  ~Outlet() = default;
};

/// The writes of one file that were acknowledged and are not on the bricks yet.
///
/// A write is sent when it overlaps no older one. Writes that extend the file are thus sent one at
/// a time, so that no client sees a hole where data is still on its way. Those that wait meanwhile
/// are merged into one chunk. The exception is a stream whose order the bricks keep
/// (docs/internals/stream-writes.md). A failed write stays in the queue and is retried every
/// second. It fails every wait that includes it, until drain() discards it. An append that may have
/// been applied is discarded at once, because a retry could repeat its data.
/// cost  one fiber, and a copy of at most 32 KiB, for each write that is sent; waits are linear in
///       the number of queued writes
class WriteQueue final : public Slot {
 public:
  WriteQueue(Outlet& outlet, const Policy& policy, Inode& inode)
      : outlet_(outlet), policy_(policy), inode_(inode) {}
  ~WriteQueue() override { outlet_.unregister_queue(*this); }

  /// The file.
  Inode& inode() const { return inode_; }

  bool empty() const { return waiting_.empty() && in_flight_.empty(); }
  /// True if nothing is in flight and nothing waits, so that the queue may be destroyed.
  bool is_idle() const {
    return empty() && flushes_ == 0 && urgent_waiters_ == 0 && waiters_ == 0 && syncs_ == 0 &&
           !was_locked;
  }
  /// Whether the attributes from a fop that began at write count `ended` may be outdated.
  bool may_outdate(std::uint64_t ended) const { return !empty() || last_end_ > ended; }
  /// Bytes acknowledged and not written.
  std::uint64_t unwritten() const { return unwritten_; }
  /// The offset after the latest write, if that is an append and still queued.
  std::optional<std::uint64_t> append_offset() const {
    return empty() ? std::nullopt : append_offset_;
  }

  /// Waits until a write may be acknowledged. Suspends.
  /// errors  that of an earlier write · canceled
  Result<Void> wait_for_room();
  /// Takes over the write, which the caller acknowledges.
  void add(const Call& call, const Write& op);
  /// Waits for the acknowledged writes that overlap `range`. A write that extends the file counts
  /// from the old end of the file. Suspends.
  /// errors  that of a write in the range · canceled
  Result<Void> wait_written(const Range& range = {});
  /// Waits until all writes are in flight, or one has failed. Returns whether a sync that is sent
  /// now may cover the writes in flight. Suspends.
  bool wait_until_sent();
  /// Waits until everything is written, and discards the writes that have failed. Suspends.
  /// errors  that of the first discarded write · canceled
  Result<Void> drain();
  /// Discards the writes that have failed, and reports the loss to their descriptors.
  void give_up_failed();
  bool has_failed() const { return failures_ > 0; }
  /// Called after a truncation, which may have made the file shorter.
  void forget_size() { known_size_ = 0; }

  /// Bracket a flush or an unlock in flight. The queue is not idle while there is one.
  void flush_began() { ++flushes_; }
  void flush_ended();
  /// Bracket an fsync. The queue is not idle while there is one.
  void sync_began();
  void sync_ended();
  /// Whether no write and no other fsync has arrived during the current fsync or the previous one.
  bool is_synced_alone() const { return !is_sync_disturbed_ && !was_sync_disturbed_; }
  /// Suspends until no flush is in flight.
  Wake wait_for_flushes();
  /// Suspends until the queue is empty, without hastening its writes.
  Wake wait_until_empty(Nanos deadline);

  /// A lock was requested on the file, so closing it may release a lock.
  bool was_locked = false;

 private:
  struct Writer {
    FdPtr fd;
    std::int32_t pid;
  };
  struct Chunk {
    std::uint64_t number;
    Call call;
    Write op;  ///< Has no data until the chunk is sent.
    Range range;
    MergedData data = {};                    ///< Empty once the chunk is sent.
    std::vector<Writer> other_writers = {};  ///< Of merged appends, one for each further fd.
    std::uint64_t written = 0;
    std::uint64_t size_before = 0;  ///< The file's size before the first written byte.
    std::optional<Error> failure = {};
    bool is_given_up = false;
    bool is_stream = false;  ///< It is sent with stream_keys::stream, and a write may follow it.
    bool follows = false;    ///< It is sent with stream_keys::follows.
    bool lingers = false;    ///< It waits briefly for a write that continues it.
    bool has_failed() const { return failure && !is_given_up; }
  };
  using Chunks = std::list<Chunk>;

  Range order_range(const Write& op) const;
  bool has_room() const;
  bool may_merge(const Chunk& last, const Call& call, const Write& op) const;
  const Chunk* conflict(const Range& range, std::uint64_t before) const;
  bool must_wait(Chunks::const_iterator chunk) const;
  bool is_stream(const Chunk& chunk) const;
  bool may_follow(Chunks::const_iterator chunk) const;
  bool is_held_back(Chunks::const_iterator chunk) const;
  bool is_collecting() const;
  bool should_linger(const Write& op) const;
  void linger(Chunk& chunk);
  void send_urgently();
  void give_up(Chunk& chunk);
  void dispatch();
  void send(Chunks::iterator chunk);
  Wake stop_following(Chunk& chunk);
  Result<Void> write_out(Chunk& chunk);
  void learn_size(const Chunk& chunk, std::uint64_t size);
  void finish(Chunks::iterator chunk);

  Outlet& outlet_;
  const Policy& policy_;
  Inode& inode_;
  Chunks waiting_, in_flight_;
  std::uint64_t unwritten_ = 0;
  std::uint64_t in_flight_bytes_ = 0;
  std::optional<std::uint64_t> append_offset_;
  std::uint64_t last_end_ = 0;  // Outlet::count_ended at the end of the latest write
  std::uint64_t next_number_ = 0;
  std::uint64_t known_size_ = 0;  // the file has at least this size
  std::uint64_t sent_bytes_ = 0;
  std::uint64_t pause_ends_ = 0;   // after a refusal, no write follows before so much is sent
  std::uint64_t pause_bytes_ = 0;  // the length of the last such pause
  bool is_order_kept_ = false;     // according to the reply to the last stream write
  int urgent_waiters_ = 0;  // fibers in wait_written(); nothing is held back while there are any
  int failures_ = 0;        // chunks that has_failed()
  int flushes_ = 0;
  int syncs_ = 0;
  bool is_sync_disturbed_ = false, was_sync_disturbed_ = false;
  int waiters_ = 0;  // fibers that wait without urgency
  Condition changed_;
};

}  // namespace ashlar::write_behind
