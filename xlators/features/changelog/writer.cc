// Buffers records, seals them into blocks, and decides when a segment begins and expires.
#include "xlators/features/changelog/writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <iterator>
#include <mutex>
#include <optional>
#include <utility>

#include "protocol/journal/codec.h"
#include "protocol/names/reserved_names.h"

namespace ashlar::journal {
namespace {

/// Changed data is recorded in regions of this size.
constexpr std::uint64_t region_bytes = 4 << 20;
constexpr std::size_t object_record_bytes = 40, range_bytes = 20;
constexpr std::size_t block_bytes = 256 << 10, unwritten_bytes_max = 32 << 20;
constexpr std::uint64_t segment_bytes_max = 16 << 20;
/// A segment holds at most this fraction of the journal's size and age.
constexpr int segments_per_limit = 16;
constexpr int idle_flush_interval_s = 60;

/// A brick without files needs no scan, however its journal begins.
bool is_empty_brick(const std::string& brick) {
  std::error_code error;
  for (std::filesystem::directory_iterator entry(brick, error), end; !error && entry != end;
       entry.increment(error))
    if (entry->path().filename() != root_names::private_dir) return false;
  return !error;
}

}  // namespace

/// What offloaded work may use of the writer's state. It clears what it has written.
struct Writer::Job {
  std::deque<Block> blocks;
  bool has_gap = false;
  Limits limits;
  std::int64_t now_s = 0, checkpoint_s = 0;
  std::uint64_t segment_id = 0;
};

Writer::Writer(Lane& lane, const Log& log, const std::string& brick, Limits limits,
               std::string closed)
    : lane_(lane),
      log_(log),
      brick_(brick),
      closed_(std::move(closed)),
      limits_(limits),
      checkpoint_s_(lane.wall_time().sec),
      next_checkpoint_s_(checkpoint_s_),
      segments_(brick + "/.glusterfs/journal") {}

std::string Writer::end_text() const {
  const Segment& last = segments_.list().back();
  return fmt::format("{} {} {}\n", last.number, last.id, last.bytes);
}

void Writer::open() {
  const std::lock_guard turn(mutex_);
  // flush() tries again and logs the error.
  if (const auto last_checkpoint = offload([&] { return segments_.load(); })) {
    is_loaded_ = true;
    has_gap_ =
        *last_checkpoint ? closed_ != end_text() : !offload([&] { return is_empty_brick(brick_); });
    if (has_gap_) checkpoint_s_ = last_checkpoint->value_or(checkpoint_s_);
    // A new segment shows readers that the brick was restored to the state at this start.
    needs_segment_ = true;
  }
  static_cast<void>(flush());  // logs its error
}

void Writer::run() {
  for (int idle_s = 0; this_fiber::sleep_for(std::chrono::seconds(1)) != Wake::canceled;) {
    if (buffer_bytes_ == 0 && sealed_.empty() && !has_gap_ && ++idle_s < idle_flush_interval_s)
      continue;
    idle_s = 0;
    seal();  // also while another fiber waits for the disk
    const std::lock_guard turn(mutex_);
    static_cast<void>(flush());  // logs its error
  }
}

void Writer::sync() {
  const std::lock_guard turn(mutex_);
  if (buffer_bytes_ > 0 || !sealed_.empty()) static_cast<void>(flush());  // logs its error
}

std::string Writer::close() {
  const std::lock_guard turn(mutex_);
  return flush() && is_synced_ && !has_gap_ ? end_text() : std::string();
}

void Writer::checkpoint() {
  checkpoint_s_ = std::exchange(next_checkpoint_s_, lane_.wall_time().sec);
  is_synced_ = true;
}

/// A reader relies on the span of a block, and run() cannot keep it while it waits for the disk.
void Writer::begin_record() {
  const std::int64_t now_s = lane_.wall_time().sec;
  if (now_s > block_ends_s_) seal();
  if (buffer_bytes_ == 0) block_ends_s_ = now_s + Block::span_s;
}

void Writer::add(const NameChange& change) {
  begin_record();
  const std::size_t before = names_.size();
  append_record(names_, change);
  ++records_;
  added(names_.size() - before);
}

void Writer::add(const Gfid& gfid, std::uint64_t begin, std::uint64_t end, bool is_migration) {
  begin_record();
  const auto [found, is_new] = objects_.try_emplace(gfid);
  ObjectChange& change = found->second;
  change.is_migration = change.is_migration && is_migration;
  const std::size_t ranges = change.data.ends().size();
  if (begin < end)
    change.data.add(begin - begin % region_bytes,
                    std::min((end - 1) | (region_bytes - 1), Ranges::infinity - 1) + 1);
  added(is_new ? object_record_bytes : change.data.ends().size() > ranges ? range_bytes : 0);
}

void Writer::added(std::size_t bytes) {
  is_synced_ = false;
  buffer_bytes_ += bytes;
  if (buffer_bytes_ >= block_bytes) seal();
}

void Writer::seal() {
  if (buffer_bytes_ == 0) return;
  Block block{.time_s = std::min(lane_.wall_time().sec, block_ends_s_),
              .checkpoint_s = checkpoint_s_,
              .records = std::exchange(names_, {})};
  for (const auto& [gfid, change] : objects_) append_record(block.records, gfid, change);
  records_ += objects_.size();
  objects_.clear();
  buffer_bytes_ = 0;
  std::size_t unwritten_bytes = 0;
  for (const Block& waiting : sealed_) unwritten_bytes += waiting.records.size();
  if (unwritten_bytes > unwritten_bytes_max) {
    log_.warning("the change journal has dropped records, because the disk does not keep up");
    sealed_.clear();
    add_gap();
  }
  sealed_.push_back(std::move(block));
}

/// The caller holds the mutex. Suspends.
Result<Void> Writer::flush() {
  seal();
  const bool had_gap = std::exchange(has_gap_, false);
  Job job{.blocks = std::exchange(sealed_, {}),
          .has_gap = had_gap,
          .limits = limits_,
          .now_s = lane_.wall_time().sec,
          .checkpoint_s = checkpoint_s_,
          .segment_id = lane_.random() | 1};
  Result<Void> written = offload([&] { return write(job); });
  sealed_.insert(sealed_.begin(), std::make_move_iterator(job.blocks.begin()),
                 std::make_move_iterator(job.blocks.end()));
  has_gap_ = has_gap_ || job.has_gap;
  if (had_gap && !job.has_gap) {
    ++gaps_;
    log_.info("the change journal continues after a gap; its readers may have to scan the brick");
  }
  stored_bytes_ = segments_.bytes();
  if (!segments_.list().empty()) oldest_s_ = segments_.list().front().start_s;
  if (!written && !is_failing_)
    log_.error("the change journal is not being written: {}; retrying each second",
               describe(written.error()));
  if (written && is_failing_) log_.info("the change journal is being written again");
  is_failing_ = !written;
  return written;
}

/// Blocks.
Result<Void> Writer::write(Job& job) {
  if (!is_loaded_) TRY_VOID(segments_.load());
  is_loaded_ = true;
  const auto is_full = [&](const Segment& last) {
    return last.bytes >= std::min(segment_bytes_max, job.limits.bytes / segments_per_limit) ||
           (segments_.last_has_records() &&
            job.now_s - last.start_s > job.limits.age_s / segments_per_limit);
  };
  // Expiry comes first, because it can make room, but its failure must not hold up the records.
  Result<Void> expired = segments_.expire(job.now_s - job.limits.age_s, job.limits.bytes);
  if (job.has_gap || needs_segment_ || segments_.list().empty() ||
      is_full(segments_.list().back())) {
    const bool starts_now = job.has_gap || job.blocks.empty();
    TRY_VOID(segments_.begin({.id = job.segment_id,
                              .start_s = starts_now ? job.now_s : job.blocks.front().time_s,
                              .checkpoint_s = job.checkpoint_s,
                              .follows_gap = job.has_gap}));
    job.has_gap = needs_segment_ = false;
  }
  if (job.blocks.empty()) return expired;
  if (Result<Void> appended = segments_.append(job.blocks); !appended) {
    needs_segment_ = appended.error() == Errno::noent || segments_.last_has_records();
    return appended;
  }
  job.blocks.clear();
  return expired;
}

Result<ReadReply> Writer::read(const ReadRequest& request) {
  const std::lock_guard turn(mutex_);
  const std::int64_t now_s = lane_.wall_time().sec;
  // A second attempt uses a new segment, in case the last one was deleted.
  if (!flush()) TRY_VOID(flush());
  return offload([&] { return segments_.read(request, now_s); });
}

Dict Writer::status() const {
  Dict status;
  status.set_int(DictKey("failing"), is_failing_ ? 1 : 0);
  status.set_uint(DictKey("records"), records_);
  status.set_uint(DictKey("gaps"), gaps_);
  status.set_uint(DictKey("bytes"), stored_bytes_);
  status.set_uint(DictKey("bytes_max"), limits_.bytes);
  status.set_int(DictKey("age_s"),
                 oldest_s_ == 0 ? 0 : std::max<std::int64_t>(lane_.wall_time().sec - oldest_s_, 0));
  return status;
}

}  // namespace ashlar::journal
