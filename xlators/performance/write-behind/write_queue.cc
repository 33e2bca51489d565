// Merges, orders, sends and retries the acknowledged writes of one file.
#include "xlators/performance/write-behind/write_queue.h"

#include <algorithm>

#include "core/runtime/reached.h"
#include "protocol/cluster/lock_guard.h"
#include "protocol/inode_keys.h"
#include "protocol/monitoring/trace.h"

namespace ashlar::write_behind {
namespace {

constexpr Nanos retry_after = std::chrono::seconds(1);

/// Bounds the fibers of a file, and the time that the search for overlaps takes.
constexpr std::size_t chunks_max = 256;

/// A program that writes less than this often has more to write, such as the data after a header.
constexpr std::size_t short_write_bytes = 4096;

using append_keys::is_append;

}  // namespace

/// When many files are written at once, they share the link and each needs less of a window.
bool WriteQueue::has_room() const {
  constexpr std::uint64_t shared_windows = 4, guaranteed_bytes = 1 << 20;
  if (unwritten_ >= policy_.window || waiting_.size() + in_flight_.size() >= chunks_max)
    return false;
  return unwritten_ < guaranteed_bytes || outlet_.unwritten_total < shared_windows * policy_.window;
}

Result<Void> WriteQueue::wait_for_room() {
  ++waiters_;
  const Wake wake = changed_.wait_until([this] { return has_room() || has_failed(); });
  --waiters_;
  if (wake == Wake::canceled) return fail(Errno::canceled);
  for (const Chunk& chunk : in_flight_)
    if (chunk.has_failed()) return std::unexpected(*chunk.failure);
  return Void{};
}

Range WriteQueue::order_range(const Write& op) const {
  if (is_append(op)) return {};
  const std::uint64_t end = op.offset + op.data.size();
  return {.start = end > known_size_ ? std::min(op.offset, known_size_) : op.offset, .end = end};
}

void WriteQueue::add(const Call& call, const Write& op) {
  if (empty()) outlet_.register_queue(*this);
  const bool lingers = should_linger(op);
  is_sync_disturbed_ |= syncs_ > 0;
  unwritten_ += op.data.size();
  outlet_.unwritten_total += op.data.size();
  const std::uint64_t end = op.offset + op.data.size();
  append_offset_ = is_append(op) ? std::optional(end) : std::nullopt;
  if (waiting_.empty() || !may_merge(waiting_.back(), call, op)) {
    waiting_.push_back(Chunk{
        .number = next_number_++,
        // Bricks clear set-ID bits when a user other than root writes.
        .call = {.uid = call.uid, .gid = call.gid, .pid = call.pid, .lk_owner = call.lk_owner},
        .op = {.fd = op.fd, .offset = op.offset, .flag = op.flag},
        .range = order_range(op)});
  }
  // A chunk keeps its number when it grows, because a fop may be waiting for its earlier data.
  Chunk& last = waiting_.back();
  if (trace::is_sampled(call.id)) last.call.id = call.id;
  last.data.append(op.data);
  last.range.end = std::max(last.range.end, end);
  std::vector<Writer>& others = last.other_writers;
  if (op.fd != last.op.fd && std::ranges::find(others, op.fd, &Writer::fd) == others.end())
    others.push_back({.fd = op.fd, .pid = call.pid});
  if (lingers) linger(last);
  dispatch();
}

/// The writes that continue a short extension of the file would have to wait for its reply. An
/// append is usually a whole record, for which another client may be waiting.
bool WriteQueue::should_linger(const Write& op) const {
  constexpr Nanos memory = std::chrono::seconds(1);
  if (!policy_.trickles) return empty();
  return empty() && !is_append(op) && op.data.size() < short_write_bytes &&
         op.offset + op.data.size() > known_size_ &&
         outlet_.split_write_at > outlet_.queue_lane().now() - memory;
}

/// Holds the only chunk back for a moment, unless a fop waits for it.
void WriteQueue::linger(Chunk& chunk) {
  static constexpr Nanos linger_max = std::chrono::milliseconds(2);
  reached("write-behind: a short write waits for its continuation");
  chunk.lingers = true;
  ++waiters_;
  outlet_.spawn([this, keep = InodePtr(&inode_), number = chunk.number] {
    const auto is_sent = [&] { return waiting_.empty() || waiting_.front().number != number; };
    changed_.wait_until(is_sent, outlet_.queue_lane().now() + linger_max);
    --waiters_;
    if (is_sent()) return;
    waiting_.front().lingers = false;
    dispatch();
  });
}

/// Sends all that can be sent. The caller decrements urgent_waiters_ when it has finished waiting.
void WriteQueue::send_urgently() {
  ++urgent_waiters_;
  dispatch();
  if (waiting_.empty() || in_flight_.empty()) return;
  const Write& sent = in_flight_.back().op;
  if (sent.data.size() < short_write_bytes &&
      sent.offset + sent.data.size() == waiting_.front().op.offset)
    outlet_.split_write_at = outlet_.queue_lane().now();
}

/// The appends of several processes merge too, or a shared log would take a round trip for each
/// line. The bricks append a chunk in one piece, and so each write in it. The lock owner matters
/// only on a locked file, where a mandatory lock may refuse the write.
bool WriteQueue::may_merge(const Chunk& last, const Call& call, const Write& op) const {
  if (last.op.offset + last.data.size() != op.offset || last.op.flag != op.flag ||
      last.call.uid != call.uid || last.call.gid != call.gid ||
      last.data.size() + op.data.size() > policy_.aggregate_size)
    return false;
  if (is_append(op) && is_append(last.op) && !was_locked) return true;
  return last.op.fd == op.fd && last.call.lk_owner == call.lk_owner && last.call.pid == call.pid;
}

/// Returns a chunk numbered below `before` that overlaps the range, preferably one that has failed.
const WriteQueue::Chunk* WriteQueue::conflict(const Range& range, std::uint64_t before) const {
  const Chunk* found = nullptr;
  for (const Chunks* chunks : {&in_flight_, &waiting_}) {
    for (const Chunk& chunk : *chunks) {
      if (chunk.number >= before || !chunk.range.overlaps(range)) continue;
      if (chunk.has_failed()) return &chunk;
      found = &chunk;
    }
  }
  return found;
}

Result<Void> WriteQueue::wait_written(const Range& range) {
  const std::uint64_t before = next_number_;
  Result<Void> outcome;
  send_urgently();
  while (const Chunk* chunk = conflict(range, before)) {
    if (chunk->has_failed()) {
      outcome = std::unexpected(*chunk->failure);
      break;
    }
    if (changed_.wait() == Wake::canceled) {
      outcome = fail(Errno::canceled);
      break;
    }
  }
  --urgent_waiters_;
  return outcome;
}

bool WriteQueue::wait_until_sent() {
  send_urgently();
  const Wake wake = changed_.wait_until(
      [this] { return waiting_.empty() || has_failed() || !is_synced_alone(); });
  // The fibers of the last writes need a few turns of the lane to reach the connections.
  constexpr int turns = 4;
  for (int turn = 0; turn < turns; ++turn) this_fiber::sleep_for(Nanos(1));
  --urgent_waiters_;
  return wake == Wake::signaled && !in_flight_.empty() && !has_failed() && is_synced_alone();
}

Result<Void> WriteQueue::drain() {
  Result<Void> outcome;
  while (!empty()) {
    const Result<Void> waited = wait_written();
    if (waited) break;
    if (outcome) outcome = waited;
    if (waited.error() == Errno::canceled) break;
    give_up_failed();
  }
  return outcome;
}

void WriteQueue::give_up_failed() {
  for (Chunk& chunk : in_flight_) give_up(chunk);
  changed_.notify_all();
}

void WriteQueue::give_up(Chunk& chunk) {
  if (!chunk.has_failed()) return;
  chunk.is_given_up = true;
  --failures_;
  outlet_.data_lost(*chunk.op.fd, chunk.call.pid, *chunk.failure);
  for (const Writer& other : chunk.other_writers)
    outlet_.data_lost(*other.fd, other.pid, *chunk.failure);
}

// --- Sending ------------------------------------------------------------------------------------

bool WriteQueue::must_wait(Chunks::const_iterator chunk) const {
  if (policy_.keeps_order && !in_flight_.empty()) return true;
  const auto is_met = [&](const Chunk& older) { return older.range.overlaps(chunk->range); };
  return std::ranges::any_of(in_flight_, is_met) || std::any_of(waiting_.begin(), chunk, is_met);
}

/// Whether a waiting chunk extends a file that is written as a stream.
bool WriteQueue::is_stream(const Chunk& chunk) const {
  return !policy_.keeps_order && !is_append(chunk.op) && chunk.range.end > known_size_ &&
         sent_bytes_ >= pause_ends_ && sent_bytes_ + chunk.data.size() >= policy_.stream_bytes;
}

/// Whether the chunk begins where the stream writes in flight end, and waits for nothing else.
bool WriteQueue::may_follow(Chunks::const_iterator chunk) const {
  constexpr std::size_t stream_writes_max = 8;
  if (!is_order_kept_ || !is_stream(*chunk)) return false;
  // A small chunk can still grow, which saves requests.
  if (urgent_waiters_ == 0 &&
      chunk->data.size() < std::min(policy_.stream_bytes, policy_.aggregate_size))
    return false;
  const auto is_met = [&](const Chunk& older) { return older.range.overlaps(chunk->range); };
  if (std::any_of(waiting_.begin(), chunk, is_met)) return false;
  std::size_t count = 0;
  std::uint64_t end = 0;
  for (const Chunk& older : in_flight_) {
    if (!is_met(older)) continue;
    if (!older.is_stream || older.failure || ++count == stream_writes_max) return false;
    end = std::max(end, older.range.end);
  }
  return end == chunk->op.offset;
}

/// The last chunk is held back, so that it can grow, as long as no fop waits for it. It grows as
/// large as all that is in flight, because disperse takes a round trip for each write to a file.
bool WriteQueue::is_held_back(Chunks::const_iterator chunk) const {
  constexpr std::uint64_t worthwhile_bytes = 128 << 10;
  if (urgent_waiters_ > 0 || std::next(chunk) != waiting_.end()) return false;
  if (in_flight_.empty() && !chunk->lingers) return false;
  return chunk->data.size() <
         std::min(policy_.aggregate_size, std::max(worthwhile_bytes, in_flight_bytes_));
}

/// While older writes are in flight, small ones are collected and sent together, with one system
/// call and one wake-up of the brick. Collection ends when the batch is full, no write is in flight
/// any more, or a fop waits.
bool WriteQueue::is_collecting() const {
  constexpr std::size_t batch = 8, small_bytes = 16 << 10;
  return urgent_waiters_ == 0 && !in_flight_.empty() && waiting_.size() < batch &&
         !waiting_.empty() && waiting_.back().data.size() <= small_bytes && has_room();
}

void WriteQueue::dispatch() {
  if (is_collecting()) return;
  for (auto next = waiting_.begin(); next != waiting_.end();) {
    const auto chunk = next++;
    if (is_held_back(chunk)) return;
    if (must_wait(chunk)) {
      if (policy_.keeps_order) return;
      if (!may_follow(chunk)) continue;
      chunk->follows = true;
    }
    chunk->is_stream = is_stream(*chunk);
    chunk->op.data = chunk->data.take();
    sent_bytes_ += chunk->op.data.size();
    in_flight_bytes_ += chunk->op.data.size();
    in_flight_.splice(in_flight_.end(), waiting_, chunk);
    outlet_.spawn([this, chunk] { send(chunk); });
  }
}

void WriteQueue::send(Chunks::iterator chunk) {
  // The queue is a slot of the inode, which must outlive the last use of the queue.
  const FdPtr fd = chunk->op.fd;
  for (;;) {
    Result<Void> outcome = write_out(*chunk);
    if (outcome) break;
    if (chunk->follows) {
      if (stop_following(*chunk) == Wake::canceled) break;
      continue;
    }
    if (!chunk->failure) ++failures_;
    chunk->failure = outcome.error();
    if (is_append(chunk->op) && !chunk->failure->xdata.contains(append_keys::not_applied)) {
      reached("write-behind: an append in doubt is not retried");
      give_up(*chunk);
    }
    if (LockGuard::predates_loss(*fd)) give_up(*chunk);
    changed_.notify_all();
    const auto is_given_up = [&] { return chunk->is_given_up; };
    const Nanos again_at = outlet_.queue_lane().now() + retry_after;
    if (changed_.wait_until(is_given_up, again_at) != Wake::timed_out) break;
  }
  finish(chunk);
}

/// Called when a write that followed another has failed, which may only mean that it came too
/// early. Waits for the older writes, after which it is an ordinary write. Suspends.
Wake WriteQueue::stop_following(Chunk& chunk) {
  constexpr std::uint64_t pause_factor_min = 8, pause_factor_max = 1024;
  chunk.follows = chunk.is_stream = false;
  if (sent_bytes_ >= pause_ends_) {
    pause_bytes_ = std::clamp(2 * pause_bytes_, pause_factor_min * policy_.stream_bytes,
                              pause_factor_max * policy_.stream_bytes);
    pause_ends_ = sent_bytes_ + pause_bytes_;
  }
  return changed_.wait_until([&] { return !conflict(chunk.range, chunk.number); });
}

Result<Void> WriteQueue::write_out(Chunk& chunk) {
  while (chunk.written < chunk.op.data.size()) {
    Write op = chunk.op;
    if (chunk.written > 0) {
      op.offset += chunk.written;
      op.data = op.data.slice(chunk.written, op.data.size() - chunk.written);
    }
    if (chunk.is_stream) op.xdata.set_int(stream_keys::stream, 1);
    if (chunk.follows) op.xdata.set_int(stream_keys::follows, 1);
    TRY(const Write::Reply reply, outlet_.write_through(chunk.call, op));
    if (reply.written == 0) return fail(Errno::io, {}, "a brick wrote 0 bytes without an error");
    if (chunk.written == 0) {
      chunk.size_before = reply.prestat.size;
    } else if (is_append(op) &&
               reply.poststat.size != chunk.size_before + chunk.written + reply.written) {
      // An append succeeds only if its bytes are contiguous. A full disk causes the short write.
      return fail(Errno::nospc, {}, "another client appended after a short append");
    }
    chunk.written += reply.written;
    if (chunk.is_stream) is_order_kept_ = reply.xdata.contains(stream_keys::stream);
    if (reply.poststat.is_valid()) learn_size(chunk, reply.poststat.size);
  }
  return Void{};
}

/// The size in the reply to `chunk` may include other writes that only some replicas have so far.
void WriteQueue::learn_size(const Chunk& chunk, std::uint64_t size) {
  if (size <= known_size_) return;
  for (const Chunk& other : in_flight_)
    if (&other != &chunk && other.range.end > known_size_) size = std::min(size, other.op.offset);
  known_size_ = std::max(known_size_, size);
}

void WriteQueue::finish(Chunks::iterator chunk) {
  if (chunk->written < chunk->op.data.size())
    outlet_.log().error("<gfid:{}>: {} acknowledged bytes at offset {} could not be written: {}",
                        chunk->op.fd->gfid().text(), chunk->op.data.size() - chunk->written,
                        chunk->op.offset + chunk->written,
                        chunk->failure ? describe(*chunk->failure) : "the graph is stopping");
  if (chunk->has_failed()) --failures_;
  unwritten_ -= chunk->op.data.size();
  outlet_.unwritten_total -= chunk->op.data.size();
  in_flight_bytes_ -= chunk->op.data.size();
  last_end_ = outlet_.count_ended();
  in_flight_.erase(chunk);
  if (empty()) outlet_.unregister_queue(*this);
  dispatch();
  changed_.notify_all();
}

// --- Flushes and syncs --------------------------------------------------------------------------

void WriteQueue::sync_began() { is_sync_disturbed_ |= ++syncs_ > 1; }

void WriteQueue::sync_ended() {
  if (--syncs_ == 0) was_sync_disturbed_ = std::exchange(is_sync_disturbed_, false);
}

void WriteQueue::flush_ended() {
  --flushes_;
  changed_.notify_all();
}

Wake WriteQueue::wait_until_empty(Nanos deadline) {
  ++waiters_;
  const Wake wake = changed_.wait_until([this] { return empty(); }, deadline);
  --waiters_;
  return wake;
}

Wake WriteQueue::wait_for_flushes() {
  ++waiters_;
  const Wake wake = changed_.wait_until([this] { return flushes_ == 0; });
  --waiters_;
  return wake;
}

}  // namespace ashlar::write_behind
