// performance/write-behind: acknowledges writes before they reach the bricks.
//
// Place     client graph, above features/utime; one child.
// Promise   this client's programs see every write as complete when it returns: a fop on a file
//           waits for its unwritten data, and a read waits for the data that it overlaps. A flush
//           (close) and an fsync wait for the file's writes. A write that the bricks refuse fails a
//           later write, fsync or flush of the descriptor that made it. O_SYNC and O_DSYNC writes
//           are not acknowledged early. With flush-behind, a flush is acknowledged early too,
//           unless a failure is already known or the file was locked, because closing it releases
//           the locks. A write that may not fit into a quota or a disk is not acknowledged early.
// Cost      a write: no wait for the round trip, one fiber, and one copy if it is at most 32 KiB. A
//           fop on a file without unwritten data: one slot lookup.
#include <fcntl.h>

#include <map>
#include <optional>
#include <unordered_set>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "core/xlator.h"
#include "protocol/cluster/locations.h"
#include "protocol/cluster/lock_guard.h"
#include "protocol/cluster/mapping_lock.h"
#include "protocol/mount/unwritten.h"
#include "protocol/quota_keys.h"
#include "xlators/performance/write-behind/write_queue.h"

namespace ashlar::write_behind {
namespace {

/// Fops that remove or replace data. A retried write would undo them, so they fail while one is
/// pending.
template <class F>
concept ChangesData = AnyOf<F, Truncate, Ftruncate, Fallocate, Discard, Zerofill, CopyFileRange>;

/// Fops that neither return nor depend on file data or attributes. Getxattr matters most, because
/// the kernel may send one before each write.
template <class F>
concept PassesBy = AnyOf<F, Getxattr, Fgetxattr, Opendir, Readdir, Statfs, Access>;

}  // namespace

class WriteBehind final : public EveryFopXlator<WriteBehind>,
                          public Outlet,
                          public unwritten::Buffer {
 public:
  struct Options {
    bool flush_behind = false;
    Size window{.bytes = 8 << 20};
    /// A larger write would take two round trips: Linux limits a send buffer to 4 MiB by default.
    Size aggregate{.bytes = 3 << 20};
    bool trickling = true;
    bool strict_direct = true;
    bool strict_order = false;
    bool resync_after_fsync = false;
    bool pass_through = false;
    bool is_superseded = false;
    static constexpr auto keys = std::tuple{
        key("flush-behind", &Options::flush_behind, "Closing does not wait for writes"),
        key("cache-size", &Options::window, "Unwritten bytes a file may have")
            .range(512 << 10, 1 << 30)
            .also("window-size"),
        key("aggregate-size", &Options::aggregate, "Adjacent writes are merged up to this size"),
        key("trickling-writes", &Options::trickling,
            "Send small writes at once if none is in flight"),
        key("strict-O_DIRECT", &Options::strict_direct, "O_DIRECT writes wait for the bricks"),
        key("strict-write-ordering", &Options::strict_order, "No write passes another one"),
        key("resync-failed-syncs-after-fsync", &Options::resync_after_fsync,
            "Data that an fsync could not write is kept and tried again"),
        key("pass-through", &Options::pass_through, "Do nothing"),
        key("ashlar.is-superseded", &Options::is_superseded,
            "Set by the client: the volume's bricks have changed since this graph was built")};
  };
  WriteBehind(Setup setup, Options options) : EveryFopXlator<WriteBehind>(std::move(setup)) {
    use(options);
  }

  using EveryFopXlator<WriteBehind>::fop;
  Result<Open::Reply> fop(Call& call, Open& op) override { return open(call, op); }
  Result<Create::Reply> fop(Call& call, Create& op) override {
    TRY_VOID(wait_written<Create>(op.loc.inode));
    return open(call, op);
  }
  Result<Write::Reply> fop(Call& call, Write& op) override;
  Result<Read::Reply> fop(Call& call, Read& op) override;
  Result<Fstat::Reply> fop(Call& call, Fstat& op) override;
  Result<Flush::Reply> fop(Call& call, Flush& op) override;
  Result<Fsync::Reply> fop(Call& call, Fsync& op) override;
  Result<Lk::Reply> fop(Call& call, Lk& op) override;
  Result<Lookup::Reply> fop(Call& call, Lookup& op) override;
  Result<Readdirp::Reply> fop(Call& call, Readdirp& op) override;
  Result<Ipc::Reply> fop(Call& call, Ipc& op) override;

  /// Every other fop waits for the unwritten data of the files that it concerns.
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if constexpr (AnyOf<F, Getxattr, Fgetxattr>)
      if (locations::is_question(op.name_)) TRY_VOID(wait_written<F>(InodePtr(target_inode(op))));
    // This is the only request that a plain umount(8) causes, and closed files may be unwritten.
    if constexpr (std::same_as<F, Statfs>)
      if (options_.flush_behind) TRY_VOID(wait_all_written());
    if constexpr (!PassesBy<F>) {
      if constexpr (requires { op.fd; }) TRY_VOID(wait_written<F>(op.fd->inode()));
      if constexpr (requires { op.loc; }) TRY_VOID(wait_written<F>(op.loc.inode));
      if constexpr (AnyOf<F, Rename, Link>) TRY_VOID(wait_written<F>(op.from.inode));
      if constexpr (std::same_as<F, CopyFileRange>) {
        TRY_VOID(wait_written<F>(op.from->inode()));
        TRY_VOID(wait_written<F>(op.to->inode()));
      }
    }
    Result<typename F::Reply> reply = next(call, op);
    if constexpr (AnyOf<F, Truncate, Ftruncate>)
      if (WriteQueue* queue = find_queue(file_of(op))) queue->forget_size();
    return reply;
  }

  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(const Options options, load_options<Options>(map, name()));
    use(options);
    return Void{};
  }
  void catch_up() override;
  void fini() override { catch_up(); }
  Result<Void> write_out() override;
  void dump(StateDump& out) const override;

 private:
  Result<Write::Reply> write_through(Call& call, Write& op) override;
  void spawn(Task task) override;
  std::uint64_t count_ended() override { return ++ended_; }
  void register_queue(WriteQueue& queue) override { queues_.insert(&queue); }
  void unregister_queue(WriteQueue& queue) override { queues_.erase(&queue); }
  Lane& queue_lane() const override { return lane(); }
  const Log& log() const override { return log_; }

  void use(const Options& options);
  template <class F>
  Result<typename F::Reply> open(Call& call, F& op);
  bool may_answer_early(const Write& op) const;
  bool may_not_fit(const Write& op) const;
  static const InodePtr& file_of(const Truncate& op) { return op.loc.inode; }
  static const InodePtr& file_of(const Ftruncate& op) { return op.fd->inode(); }
  WriteQueue* find_queue(const InodePtr& inode) const {
    return inode ? inode->slots().get<WriteQueue>(index()) : nullptr;
  }
  WriteQueue& queue_of(const InodePtr& inode);
  template <class F>
  Result<Void> wait_written(const InodePtr& inode);
  std::vector<InodePtr> unwritten_files() const;
  Result<Void> wait_all_written();
  Result<Void> drain_before_unlock();
  Result<Fsync::Reply> sync(Call& call, Fsync op, WriteQueue& queue);
  Result<Flush::Reply> flush(Call& call, Flush& op, WriteQueue& queue);
  void flush_later(const Call& call, const Flush& op);
  void end_flush(WriteQueue& queue);
  void data_lost(Fd& fd, std::int32_t pid, const Error& cause) override;
  Result<Void> take_loss(Fd& fd);
  Result<Void> take_loss_for_sync(Fd& fd);

  /// Acknowledged data of a descriptor was discarded. Any descriptor of the file can cause that
  /// with an fsync or a close, and the writer must still get the error.
  struct Loss {
    Error error;
    std::int32_t pid;  ///< The writer's.
    unwritten::Losses::Token token;
    bool has_failed_write = false;
  };
  struct FdState final : Slot {
    std::optional<Loss> loss;
    /// The bytes that the quotas and the disks left for the file at `room_at`; empty if the bricks
    /// do not tell.
    std::optional<std::int64_t> room;
    Nanos room_at{0};
  };
  FdState* find_state(Fd& fd) const { return fd.slots().get<FdState>(index()); }

  /// Counts a lookup or listing in flight while the object exists.
  class AttributeReader {
   public:
    explicit AttributeReader(std::size_t& count) : count_(count) { ++count_; }
    ~AttributeReader() { --count_; }
    AttributeReader(const AttributeReader&) = delete;
    AttributeReader& operator=(const AttributeReader&) = delete;

   private:
    std::size_t& count_;
  };

  Options options_;
  Policy policy_;
  std::size_t attribute_readers_ = 0;
  std::size_t active_fibers_ = 0;           // fibers started by spawn()
  std::uint64_t ended_ = 0;                 // writes that have completed
  bool may_sync_early_ = false;             // according to the reply to the last write
  std::unordered_set<WriteQueue*> queues_;  // those that are not empty
  Condition idle_;
  unwritten::Losses losses_;
  std::map<Gfid, Error> unsynced_losses_;  ///< Of the files in `losses_`, until the next fsync.
};

void WriteBehind::use(const Options& options) {
  options_ = options;
  policy_ = {.window = options.window.bytes,
             .aggregate_size = options.aggregate.bytes,
             .trickles = options.trickling,
             .keeps_order = options.strict_order};
}

WriteQueue& WriteBehind::queue_of(const InodePtr& inode) {
  if (WriteQueue* queue = find_queue(inode)) return *queue;
  return inode->slots().put(index(), std::make_unique<WriteQueue>(*this, policy_, *inode));
}

void WriteBehind::spawn(Task task) {
  ++active_fibers_;
  nursery_.spawn([this, task = std::move(task)]() mutable {
    task();
    if (--active_fibers_ == 0) idle_.notify_all();
  });
}

/// Waits for the unwritten data of a file, if it has any. Suspends.
template <class F>
Result<Void> WriteBehind::wait_written(const InodePtr& inode) {
  WriteQueue* queue = find_queue(inode);
  if (!queue || queue->empty()) return Void{};
  Result<Void> waited = queue->wait_written();
  if (waited || waited.error() == Errno::canceled || ChangesData<F>) return waited;
  return Void{};  // fsync and close report the failure
}

std::vector<InodePtr> WriteBehind::unwritten_files() const {
  std::vector<InodePtr> pending;
  for (const WriteQueue* queue : queues_) {
    invariant(!queue->empty(), "a lock request visits only files with unwritten data");
    pending.emplace_back(&queue->inode());
  }
  // An order by addresses would keep the simulator from replaying a history.
  std::ranges::sort(pending, {}, [](const InodePtr& inode) { return inode->gfid(); });
  return pending;
}

/// Waits for the writes to all files that were acknowledged until now. Suspends.
Result<Void> WriteBehind::wait_all_written() {
  for (const InodePtr& inode : unwritten_files()) TRY_VOID(wait_written<Lk>(inode));
  return Void{};
}

Result<Void> WriteBehind::write_out() {
  Result<Void> written;
  for (const InodePtr& inode : unwritten_files())
    if (Result<Void> done = wait_written<Ftruncate>(inode); written) written = std::move(done);
  return written;
}

/// As wait_all_written(), but no failed write is left that could overwrite the data of the lock's
/// next holder. Such a write gets a few retries, and its descriptor then reports the loss.
/// Suspends.
Result<Void> WriteBehind::drain_before_unlock() {
  constexpr Nanos retry_time = std::chrono::seconds(3);
  Nanos deadline = never;
  for (const InodePtr& inode : unwritten_files()) {
    WriteQueue* queue = find_queue(inode);
    if (!queue || queue->empty() || queue->wait_written()) continue;
    deadline = std::min(deadline, lane().now() + retry_time);
    if (queue->wait_until_empty(deadline) == Wake::canceled) return raise(Errno::canceled);
    if (Result<Void> drained = queue->drain(); !drained && drained.error() == Errno::canceled)
      return drained;
  }
  return Void{};
}

void WriteBehind::data_lost(Fd& fd, std::int32_t pid, const Error& cause) {
  const Error error = unwritten::as_loss(cause);
  std::optional<Loss>& loss = fd.slots().get_or_make<FdState>(index()).loss;
  if (!loss || loss->has_failed_write) loss = Loss{error, pid, losses_.add(fd.gfid())};
  if (unsynced_losses_.size() >= 2 * losses_.size())
    std::erase_if(unsynced_losses_,
                  [this](const auto& one) { return !losses_.contains(one.first); });
  unsynced_losses_.insert_or_assign(fd.gfid(), error);
}

/// Returns the descriptor's unreported write error, if it has one, and clears it.
Result<Void> WriteBehind::take_loss(Fd& fd) {
  FdState* const state = find_state(fd);
  if (!state || !state->loss) return Void{};
  Error error = std::move(state->loss->error);
  state->loss.reset();
  return std::unexpected(std::move(error));
}

/// As take_loss(), but also returns once the unreported error of another descriptor of the file. An
/// NFS server does not commit through the descriptor that it has written through.
Result<Void> WriteBehind::take_loss_for_sync(Fd& fd) {
  const auto lost = unsynced_losses_.extract(fd.gfid());
  TRY_VOID(take_loss(fd));
  if (lost && losses_.contains(fd.gfid())) return std::unexpected(lost.mapped());
  return Void{};
}

// --- Room ---------------------------------------------------------------------------------------

template <class F>
Result<typename F::Reply> WriteBehind::open(Call& call, F& op) {
  if ((op.flags & O_ACCMODE) != O_RDONLY) op.xdata.set_int(quota_keys::room, 1);
  Result<typename F::Reply> reply = next(call, op);
  if (!reply) return reply;
  if (const std::optional<std::int64_t> room = quota_keys::room_in(reply->xdata)) {
    auto& state = reply->fd->slots().template get_or_make<FdState>(index());
    state.room = room;
    state.room_at = lane().now();
  }
  return reply;
}

Result<Write::Reply> WriteBehind::write_through(Call& call, Write& op) {
  FdState* const state = find_state(*op.fd);
  const bool knows_room = state && state->room;
  const FdPtr keep = op.fd;
  if (knows_room) op.xdata.set_int(quota_keys::room, 1);
  Result<Write::Reply> reply = LockGuard::send(*keep, [&] { return next(call, op); });
  if (knows_room && reply) {
    state->room = quota_keys::room_in(reply->xdata).value_or(*state->room);
    state->room_at = lane().now();
  } else if (knows_room && (reply.error() == Errno::nospc || reply.error() == Errno::dquot)) {
    state->room = 0;
  }
  if (reply) may_sync_early_ = reply->xdata.erase(sync_keys::write_count);
  return reply;
}

/// Many programs, shells among them, ignore the result of close. They notice a full quota or disk
/// only if the write itself fails. Other clients use the room too, so it shrinks with its age.
bool WriteBehind::may_not_fit(const Write& op) const {
  constexpr std::uint64_t rounding_bytes = 64 << 10;  // to blocks, and to stripes of disperse
  constexpr std::uint64_t fill_bytes_per_s = std::uint64_t{4} << 30;
  const FdState* const state = find_state(*op.fd);
  if (!state || !state->room) return false;
  const WriteQueue* const queue = find_queue(op.fd->inode());
  const auto age_s = static_cast<std::uint64_t>(
      std::chrono::floor<std::chrono::seconds>(lane().now() - state->room_at).count());
  return op.data.size() + (queue ? queue->unwritten() : 0) + rounding_bytes +
             age_s * fill_bytes_per_s >
         static_cast<std::uint64_t>(*state->room);
}

// --- Writing ------------------------------------------------------------------------------------

bool WriteBehind::may_answer_early(const Write& op) const {
  if (options_.pass_through || op.data.empty() || op.fd->is_anonymous() || !op.xdata.empty())
    return false;
  const int flags = op.fd->flags() | static_cast<int>(op.flag);
  if (flags & (O_SYNC | O_DSYNC) || may_not_fit(op)) return false;
  return !(options_.strict_direct && flags & O_DIRECT);
}

Result<Write::Reply> WriteBehind::fop(Call& call, Write& op) {
  // The error stays for fsync or close, because the program may never see this one: the kernel
  // splits a large write, and turns the error of a later part into a short count.
  if (FdState* const state = find_state(*op.fd);
      state && state->loss && !std::exchange(state->loss->has_failed_write, true))
    return std::unexpected(state->loss->error);
  if (!may_answer_early(op) || call.is_internal()) {
    TRY_VOID(wait_written<Ftruncate>(op.fd->inode()));
    return write_through(call, op);
  }
  const FdPtr fd = op.fd;
  WriteQueue& queue = queue_of(fd->inode());
  TRY_VOID(queue.wait_for_room());
  queue.add(call, op);
  return Write::Reply{.written = static_cast<std::uint32_t>(op.data.size())};
}

Result<Read::Reply> WriteBehind::fop(Call& call, Read& op) {
  if (WriteQueue* queue = find_queue(op.fd->inode()); queue && !queue->empty())
    TRY_VOID(queue->wait_written({.start = op.offset, .end = op.offset + op.size}));
  return next(call, op);
}

Result<Fstat::Reply> WriteBehind::fop(Call& call, Fstat& op) {
  const WriteQueue* queue = find_queue(op.fd->inode());
  const std::optional<std::uint64_t> offset = queue ? queue->append_offset() : std::nullopt;
  if (!op.xdata.erase(append_keys::offset_only) || !offset) return every(call, op);
  Fstat::Reply reply;
  reply.stat.size = *offset;
  return reply;
}

// --- Syncing ------------------------------------------------------------------------------------

Result<Fsync::Reply> WriteBehind::fop(Call& call, Fsync& op) {
  const FdPtr fd = op.fd;
  WriteQueue* const queue = find_queue(fd->inode());
  if (!queue) {
    TRY_VOID(take_loss_for_sync(*fd));
    return next(call, op);
  }
  queue->sync_began();
  Result<Fsync::Reply> reply = sync(call, op, *queue);
  queue->sync_ended();
  return reply;
}

/// Sends an early sync right behind the writes in flight. The second sync is the one that promises
/// anything about these writes, and it takes no round trip if the first has covered them. That
/// cannot be expected while other threads use the file. Suspends.
Result<Fsync::Reply> WriteBehind::sync(Call& call, Fsync op, WriteQueue& queue) {
  Result<Fsync::Reply> first = Fsync::Reply{};
  if (may_sync_early_ && !queue.empty() && queue.wait_until_sent()) {
    reached("write-behind: a sync is sent right behind the writes");
    op.xdata.set_int(sync_keys::series, static_cast<std::int64_t>(lane().random() >> 1U));
    Call own = call;
    Fsync early = op;
    early.xdata.set_int(sync_keys::early, 1);
    first = next(own, early);
  }
  Result<Void> written;
  if (!queue.empty()) written = options_.resync_after_fsync ? queue.wait_written() : queue.drain();
  TRY_VOID(take_loss_for_sync(*op.fd));
  TRY_VOID(first);  // a write-back error is reported only once
  TRY_VOID(written);
  return next(call, op);
}

// --- Closing ------------------------------------------------------------------------------------

Result<Flush::Reply> WriteBehind::fop(Call& call, Flush& op) {
  const FdPtr fd = op.fd;
  WriteQueue* queue = find_queue(fd->inode());
  const bool must_wait = queue && (queue->has_failed() || queue->was_locked);
  Result<Flush::Reply> flushed = Flush::Reply{};
  if (options_.flush_behind && !options_.pass_through && !must_wait) {
    flush_later(call, op);
  } else if (queue) {
    queue->flush_began();
    flushed = flush(call, op, *queue);
    end_flush(*queue);
  } else {
    flushed = next(call, op);
  }
  const FdState* const state = find_state(*fd);
  if (!state || !state->loss) return flushed;
  // A child process that inherited the descriptor closes it too, and usually ignores the result.
  if (state->loss->pid != call.pid) return std::unexpected(state->loss->error);
  return std::unexpected(take_loss(*fd).error());
}

/// Writes the file's data and then passes the flush on. Suspends.
Result<Flush::Reply> WriteBehind::flush(Call& call, Flush& op, WriteQueue& queue) {
  const Result<Void> drained = queue.drain();
  if (queue.was_locked)
    (void)drain_before_unlock();  // see Lk; each file's own close reports its errors
  // The flush is passed on even after a failed write, because it releases the owner's locks.
  Result<Flush::Reply> flushed = next(call, op);
  if (!drained) return std::unexpected(drained.error());
  return flushed;
}

void WriteBehind::flush_later(const Call& call, const Flush& op) {
  WriteQueue& queue = queue_of(op.fd->inode());
  queue.flush_began();
  spawn([this, &queue, own = call, late = op]() mutable {
    const FdPtr fd = late.fd;
    if (Result<Flush::Reply> flushed = flush(own, late, queue); !flushed)
      log_.warning("<gfid:{}>: the flush after close failed: {}", fd->gfid().text(),
                   describe(flushed.error()));
    end_flush(queue);
  });
}

/// May destroy the queue: most files are not written again.
void WriteBehind::end_flush(WriteQueue& queue) {
  queue.flush_ended();
  // A lookup in flight still needs to know when the last write ended.
  if (queue.is_idle() && attribute_readers_ == 0) queue.inode().slots().drop(index());
}

/// A lock request waits for flushes and unlocks in flight, because they may release locks of the
/// same owner. An unlock waits for the writes to all files: the next holder of the lock, on any
/// client, must see them, and a lock often protects other files than the locked one.
Result<Lk::Reply> WriteBehind::fop(Call& call, Lk& op) {
  // It guards no writes, and a flush or an unlock in flight may be waiting for it.
  if (call.lk_owner == mapping_lock::owner()) return next(call, op);
  const FdPtr fd = op.fd;
  WriteQueue& queue = queue_of(fd->inode());
  if (queue.wait_for_flushes() == Wake::canceled) return raise(Errno::canceled);
  if (op.flock.type != Flock::unlock) {
    queue.was_locked |= op.cmd != LockCmd::getlk;
    TRY_VOID(wait_written<Lk>(fd->inode()));
    return next(call, op);
  }
  queue.flush_began();
  Result<Void> waited = drain_before_unlock();
  Result<Lk::Reply> reply = waited ? next(call, op) : std::unexpected(waited.error());
  queue.flush_ended();
  return reply;
}

// --- Lookup and listing -------------------------------------------------------------------------

Result<Lookup::Reply> WriteBehind::fop(Call& call, Lookup& op) {
  TRY_VOID(wait_written<Lookup>(op.loc.inode));
  const AttributeReader reader(attribute_readers_);
  const std::uint64_t ended = ended_;
  Result<Lookup::Reply> reply = next(call, op);
  if (!reply || (active_fibers_ == 0 && ended == ended_)) return reply;
  // The name may have led to a file that the caller did not know, and that has writes in flight.
  const InodePtr inode = inodes().find(reply->stat.gfid);
  const WriteQueue* queue = find_queue(inode);
  if (!queue || !queue->may_outdate(ended)) return reply;
  TRY_VOID(wait_written<Lookup>(inode));
  return next(call, op);
}

Result<Readdirp::Reply> WriteBehind::fop(Call& call, Readdirp& op) {
  const AttributeReader reader(attribute_readers_);
  const std::uint64_t ended = ended_;
  Result<Readdirp::Reply> reply = next(call, op);
  if (!reply || (active_fibers_ == 0 && ended == ended_)) return reply;
  for (DirEntry& entry : reply->entries) {
    if (!entry.stat.is_valid()) continue;
    const WriteQueue* queue = find_queue(inodes().find(entry.stat.gfid));
    if (queue && queue->may_outdate(ended)) entry.stat = {};
  }
  return reply;
}

// --- Draining and statedump ---------------------------------------------------------------------

Result<Ipc::Reply> WriteBehind::fop(Call& call, Ipc& op) {
  if (op.op != unwritten::query_ipc) return next(call, op);
  const Gfid file = unwritten::file_in(op);
  const InodePtr inode = inodes().find(file);
  WriteQueue* queue = find_queue(inode);
  if (queue && op.xdata.contains(unwritten::await_key)) queue->wait_until_empty(call.deadline);
  return unwritten::reply((queue && !queue->empty()) || losses_.contains(file));
}

/// Waits for a write in flight however slow its link or its disk is; the connection's timeouts end
/// one that makes no progress. Only writes that have failed are given up.
///
/// The bricks of a superseded graph may never return, and all requests wait for the graph switch.
/// Such a graph therefore retries failed writes only until it has had time to reconnect. It then
/// discards them as an fsync would, and their writers get the error.
void WriteBehind::catch_up() {
  constexpr Nanos retry_time = std::chrono::seconds(30), reconnect_time = std::chrono::seconds(3),
                  pause = std::chrono::milliseconds(10);
  const auto is_idle = [this] { return active_fibers_ == 0; };
  Wake wake = idle_.wait_until(
      is_idle, lane().now() + (options_.is_superseded ? reconnect_time : retry_time));
  while (wake == Wake::timed_out) {
    for (const InodePtr& inode : unwritten_files()) find_queue(inode)->give_up_failed();
    wake = idle_.wait_until(is_idle, lane().now() + pause);
  }
  if (wake != Wake::signaled)
    log_.error("{} acknowledged writes or flushes have not reached the bricks", active_fibers_);
}

void WriteBehind::dump(StateDump& out) const {
  out.section("xlator.performance.write-behind." + name() + ".priv");
  out.value("aggregate_size", policy_.aggregate_size);
  out.value("window_size", policy_.window);
  out.value("in_flight", active_fibers_);
  out.value("unwritten_files", queues_.size());
}

}  // namespace ashlar::write_behind

ASHLAR_XLATOR(ashlar::write_behind::WriteBehind, "performance/write-behind")
