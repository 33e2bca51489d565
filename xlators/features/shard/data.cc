// Reads and writes. A range is split at block boundaries, and the parts are served in parallel.
#include <algorithm>
#include <mutex>
#include <shared_mutex>

#include "protocol/cluster/sync_at_close.h"
#include "protocol/delegation.h"
#include "protocol/encoding/zeros.h"
#include "protocol/inode_keys.h"
#include "protocol/quota_keys.h"
#include "xlators/cluster/common/whole_read.h"
#include "xlators/features/shard/allocation.h"
#include "xlators/features/shard/shard.h"

namespace ashlar::shard {
namespace {

constexpr std::int32_t sync_flags = O_SYNC | O_DSYNC;

/// The number of bytes of a part that lie within the file.
std::uint64_t within(const Part& part, std::uint64_t file_size) {
  return part.start >= file_size ? 0 : std::min(part.size, file_size - part.start);
}

}  // namespace

// --- read ---------------------------------------------------------------------------------------

Result<Payload> Shard::read_segment(const Call& caller, const File& file, const Read& op,
                                    const Part& part) {
  Call call = caller;
  Read read{.fd = file.fd,
            .offset = part.offset,
            .size = static_cast<std::uint32_t>(part.size),
            .flag = op.flag & ~static_cast<std::uint32_t>(O_APPEND),
            .xdata = op.xdata};
  if (part.block > 0) read.flag &= O_DIRECT;
  TRY(Read::Reply reply, cluster::read_whole(read, name(), [&](Read& rest) -> Result<Read::Reply> {
        if (part.block == 0) return next(call, rest);
        TRY(std::optional<Read::Reply> found, store_.send(call, file.gfid(), part.block, rest));
        return found ? *std::move(found) : Read::Reply{.at_end = true};
      }));
  return std::move(reply.data);
}

/// Reads the segments that are not read yet, and the size in parallel if it is not recent or if
/// `asks_size` is set. Suspends
Result<Void> Shard::read_segments(const Call& call, const File& file, const Read& op,
                                  std::vector<Segment>& segments, bool asks_size) {
  Result<Void> asked = Void{};
  Nursery asking;
  if (asks_size)
    asking.spawn([&] { asked = sizes_.refresh(call, file); });
  else if (!SizeKeeper::is_recent(*file.state, lane().now()))
    asking.spawn([&] { asked = sizes_.ensure_size_recent(call, file); });
  std::vector<Segment*> wanted;
  for (Segment& segment : segments)
    if (!segment.is_read) wanted.push_back(&segment);
  const auto outcomes = parallel(wanted, [&](Segment* segment) -> Result<Void> {
    TRY(segment->data, read_segment(call, file, op, segment->part));
    segment->is_read = true;
    return Void{};
  });
  asking.join();
  for (const Result<Void>& outcome : outcomes) TRY_VOID(outcome);
  return asked;
}

/// A short segment is a hole or the end of the file, and the size decides which. If the size has
/// changed, short segments are read again, because they may predate another client's write.
/// cost  1 round trip; 2 where there are holes; 3 if another client has extended the file
Result<Read::Reply> Shard::handle(Call& call, Read& op) {
  TRY(const File file, file_of(call, op.fd));
  if (!file.state) return pass(call, op);
  if (op.offset > static_cast<std::uint64_t>(INT64_MAX) - op.size) return raise(Errno::inval);
  const FileState& state = *file.state;
  const std::uint64_t end = op.offset + op.size;
  const Sizes before = state.sizes();
  const bool asks_size = end > before.size;
  std::vector<Segment> segments;
  for (const Part& part : split(op.offset, op.size, file.block_size()))
    segments.push_back({.part = part});
  TRY_VOID(read_segments(call, file, op, segments, asks_size));
  const auto has_gaps = [&](std::uint64_t size) {
    for (Segment& segment : segments)
      segment.is_read = segment.data.size() >= within(segment.part, size);
    return !std::ranges::all_of(segments, &Segment::is_read);
  };
  std::uint64_t size = state.stat.size;
  if (has_gaps(size)) {
    if (!asks_size) TRY_VOID(sizes_.refresh(call, file));
    size = state.stat.size;
    if (state.sizes() != before && has_gaps(size))
      TRY_VOID(read_segments(call, file, op, segments, false));
  }
  Read::Reply reply{.stat = state.stat, .at_end = end >= size};
  // A write to a shard recalls no delegation.
  if (size > file.block_size()) delegation::set_uncacheable(reply.xdata);
  for (const Segment& segment : segments) {
    const std::uint64_t wanted = within(segment.part, size);
    const Payload data = segment.data.slice(0, wanted);
    reply.data.append(data);
    if (data.size() < wanted) reply.data.append(zero_filled(wanted - data.size()));
  }
  return reply;
}

// --- write --------------------------------------------------------------------------------------

/// When an unlinked file grows, extends its removal marker to cover the new shards. That includes
/// a file that this client is unlinking, because the size lock excludes only other clients.
/// Suspends; cost 0 for other files
Result<Void> Shard::cover_growth(const Call& call, const File& file, std::uint64_t end) {
  std::optional<std::uint64_t>& marked = file.state->marker_size;
  if (!marked && file.state->removal.expired()) return Void{};
  if (end <= marked.value_or(file.block_size())) return Void{};
  const std::uint64_t covered = (last_block(end, file.block_size()) + 1) * file.block_size();
  TRY_VOID(removals_.add_marker(call, file.gfid(), file.block_size(), covered));
  if (marked) marked = covered;
  return Void{};
}

/// Prepares the creation of a shard and returns its mode. Another client may have truncated the
/// file, even under a lock that this client lost with its connection. A shard beyond the recorded
/// end would be orphaned by a failed request or a power loss.
/// Suspends; cost 1 round trip, 2 if the file has grown since the last sync, and up to 3 more after
/// such a truncation
Result<std::uint32_t> Shard::admit_shard(const Call& call, const File& file, std::uint64_t block,
                                         const SizeKeeper::Hold* held) {
  const FileState& state = *file.state;
  const auto record_durably = [&]() -> Result<Void> {
    TRY_VOID(sizes_.refresh(call, file));
    if (block > state.last_admitted()) {
      const auto reach = [&](const SizeKeeper::Hold&) { return sizes_.reach(call, file, block); };
      TRY_VOID(held != nullptr ? reach(*held) : sizes_.with_lock(call, file, reach));
    }
    return sync_size(call, file);
  };
  TRY_VOID(run_durable_step(file, record_durably));
  return state.stat.mode;
}

Result<Write::Reply> Shard::write_part(const Call& caller, const File& file, const Write& op,
                                       const Part& part, std::uint64_t start,
                                       const SizeKeeper::Hold* held, ChangedShards& changed) {
  Call call = caller;
  Write write{.fd = file.fd,
              .offset = part.offset,
              .flag = op.flag & ~static_cast<std::uint32_t>(O_APPEND),
              .data = op.data.slice(part.start - start, part.size),
              .xdata = op.xdata};
  write.xdata.set_uint(keys::write_update_atomic, 1);
  if (part.block == 0) return next(call, write);
  if (!op.fd->is_anonymous()) write.xdata.set_int(worm_keys::is_opened, 1);
  const auto flags = static_cast<std::uint32_t>(file.fd->flags()) | op.flag;
  write.flag = O_RDWR | (flags & (sync_flags | O_DIRECT));
  InodePtr shard;
  TRY(std::optional<Write::Reply> reply,
      store_.send(
          call, file.gfid(), part.block, write,
          [&] { return admit_shard(caller, file, part.block, held); }, &shard));
  changed.add(shard, part.block);
  if (cluster::needs_sync_at_close(reply->xdata) && !op.fd->is_anonymous())
    op.fd->slots().get_or_make<OpenFile>(index()).syncs_at_close = true;
  return *std::move(reply);
}

/// Only with `held` does the size come to cover the write. Suspends
Result<Write::Reply> Shard::write_at(const Call& caller, const File& file, const Write& op,
                                     std::uint64_t offset, const SizeKeeper::Hold* held) {
  FileState& state = *file.state;
  const Iatt before = state.stat;
  const std::uint64_t end = offset + op.data.size();
  const bool extends = end > state.stat.size;
  TRY_VOID(check_quota(caller, file, offset, end));
  if (extends) TRY_VOID(sizes_.reach(caller, file, last_block(end, file.block_size())));
  TRY_VOID(cover_growth(caller, file, end));
  Result<Void> asked = Void{};
  Nursery asking;
  if (held != nullptr && !state.size_lock.is_size_known)
    asking.spawn([&] { asked = sizes_.ensure_size_known(caller, file); });
  else if (held == nullptr && !SizeKeeper::is_recent(state, lane().now()))
    asking.spawn([&] { asked = sizes_.ensure_size_recent(caller, file); });
  const std::vector<Part> parts = split(offset, op.data.size(), file.block_size());
  ChangedShards changed(state);
  PendingWrite pending(state, offset, end);
  const auto answers = parallel(parts, [&](const Part& part) {
    return write_part(caller, file, op, part, offset, held, changed);
  });
  asking.join();
  TRY_VOID(asked);
  std::int64_t blocks = 0;
  bool has_grown = extends, is_whole = true;
  std::uint32_t written = 0;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (!answers[i]) return std::unexpected(answers[i].error());
    const Write::Reply& reply = *answers[i];
    blocks += blocks_gained(reply, has_reserved_space(before));
    has_grown |= reply.poststat.size > reply.prestat.size ||
                 pending.may_follow_growth(parts[i].block * file.block_size() + reply.prestat.size);
    if (is_whole) written += reply.written;
    is_whole = is_whole && reply.written == parts[i].size;
  }
  // If a shard grew or allocated space, another client may have truncated the file.
  if (has_grown || blocks != 0)
    TRY_VOID(sizes_.count(caller, file, offset + written, blocks, held));
  TRY_VOID(sizes_.confirm(caller, file, offset + written, held));
  pending.set_covered();
  TRY_VOID(cover_growth(caller, file, offset + written));  // it may have been unlinked meanwhile
  if (parts.front().block == 0)
    state.observe(answers.front()->poststat);
  else
    record_write_time(caller, file);
  const std::int32_t flags = file.fd->flags() | static_cast<std::int32_t>(op.flag);
  if (flags & sync_flags) TRY_VOID(sync_attributes(caller, file));
  if (flags & sync_flags)
    changed.set_synced();
  else
    changed.acknowledge(offset + written);
  if (parts.back().block > 0) publish_later(file);
  Write::Reply reply{.written = written, .prestat = before, .poststat = state.stat};
  if (const auto count = answers.front()->xdata.get_int(sync_keys::write_count))
    reply.xdata.set_int(sync_keys::write_count, *count);
  delegation::set_uncacheable(reply.xdata);  // the size is the one that this client saw last
  std::optional<std::int64_t> disk_room;
  for (const auto& answer : answers)
    disk_room = quota_keys::least_disk_room(disk_room, answer->xdata);
  if (disk_room) reply.xdata.set_int(quota_keys::disk_room, *disk_room);
  if (state.quota_room) reply.xdata.set_int(quota_keys::room, *state.quota_room);
  return reply;
}

/// A failed request may have left data beyond the end of the file. If the file is unlinked, its
/// shards and marker may already have been removed, so the marker is written again.
/// Suspends; cost 0, or 1 to 3 round trips
void Shard::after_failed_change(const Call& call, const FdPtr& fd) {
  const FileStatePtr state = fd ? known(fd->gfid()) : nullptr;
  if (!state) return;
  state->size_lock.is_tail_clear = false;
  // The file may have been removed while a lost connection had closed this client's fd.
  removals_.watch(fd->gfid(), state->block_size, state->covered());
  if (state->marker_size.value_or(0) == 0) return;
  const Result<Void> marked =
      removals_.add_marker(call, fd->gfid(), state->block_size, *state->marker_size);
  if (!marked)
    log_.warning(
        "<gfid:{}>: cannot write the removal marker; shards of a failed write may leak: {}",
        fd->gfid().text(), describe(marked.error()));
}

/// cost  1 round trip; 1 more if the write allocates space or extends the file; 1 more for the lock
///       on the first of several extending writes; 3 more for a new block
Result<Write::Reply> Shard::handle(Call& call, Write& op) {
  Result<Write::Reply> reply = write(call, op);
  if (!reply) after_failed_change(call, op.fd);
  return reply;
}

Result<Write::Reply> Shard::write(Call& call, Write& op) {
  TRY(const File file, file_of(call, op.fd));
  if (!file.state) return pass(call, op);
  FileState& state = *file.state;
  if (op.data.empty()) return Write::Reply{.prestat = state.stat, .poststat = state.stat};
  if (file.appends) return append(call, file, op);
  if (op.offset > static_cast<std::uint64_t>(INT64_MAX) - op.data.size()) return raise(Errno::fbig);
  TRY_VOID(clear_tail_before(call, file, op.offset));
  const std::uint64_t end = op.offset + op.data.size();
  const bool is_guarded = file.has_locks && end > file.block_size();
  // The process may hold a POSIX lock through another fd.
  if (!file.has_locks && end > file.block_size()) TRY_VOID(sizes_.await_last_holder(call, file));
  if (const std::shared_lock shared(state.data); end <= state.stat.size && !is_guarded) {
    const std::uint64_t truncations = state.truncations;
    Result<Write::Reply> reply = write_at(call, file, op, op.offset, nullptr);
    // After another client's truncation, the data may have been beyond the end of the file. Only
    // the size lock protects such data from clear_tail(), so the write is repeated under it.
    if (!reply || (state.truncations == truncations && end <= state.stat.size)) return reply;
  }
  return with_clear_tail(call, file, op.offset, [&](const SizeKeeper::Hold& held) {
    return write_at(held.guard_if_locked(call, file), file, op, op.offset, &held);
  });
}

/// An append that has lost the lock starts again, because data beyond the size is invisible. If its
/// size update is in doubt and the size has changed, however, the data may be in the file already.
Result<Write::Reply> Shard::append(Call& call, const File& file, const Write& op) {
  FileState& state = *file.state;
  const std::lock_guard alone(state.data);
  std::optional<std::uint64_t> doubtful_offset;
  bool has_begun = false;
  const auto write_at_end = [&](const SizeKeeper::Hold& held) -> Result<Write::Reply> {
    TRY_VOID(sizes_.ensure_size_known(call, file));
    const std::uint64_t offset = state.stat.size, updates = state.sent_size_updates;
    if (doubtful_offset.value_or(offset) != offset)
      return raise(Errno::notconn, "a connection broke; the append may have taken effect");
    has_begun = true;
    Result<Write::Reply> reply = write_at(held.guard(call), file, op, offset, &held);
    if (state.sent_size_updates != updates) doubtful_offset = offset;
    return reply;
  };
  Result<Write::Reply> reply = sizes_.with_lock(call, file, write_at_end);
  return append_keys::with_verdict(op, std::move(reply), has_begun);
}

// --- flush --------------------------------------------------------------------------------------

/// Syncs the file if the descriptor has written to a dispersed shard without a spare fragment.
/// Suspends; cost 0, or that of an fsync
Result<Void> Shard::sync_for_close(Call& call, const File& file, const FdPtr& fd) {
  OpenFile* const open = fd->slots().get<OpenFile>(index());
  if (!open || !std::exchange(open->syncs_at_close, false)) return Void{};
  return sync_unasked(call, file, fd);
}

Result<Void> Shard::sync_unasked(Call& call, const File& file, const FdPtr& fd) {
  Fsync sync{.fd = fd};
  const Result<Fsync::Reply> synced = handle(call, sync);
  if (synced) return Void{};
  // The application may ignore the result of close, and rely on a later fsync.
  if (synced.error() != Errno::notconn) account(file).owe_to_next_sync(synced.error());
  return std::unexpected(synced.error());
}

/// Ensures that another client's fsync covers this client's writes. If they cannot be announced, a
/// writer syncs them itself. Suspends; cost 0 or 1 round trip, and then that of an fsync
Result<Void> Shard::hand_over_writes(Call& call, const File& file, const FdPtr& fd) {
  if (announce_writes(file.inode, file.state) || (fd->flags() & O_ACCMODE) == O_RDONLY)
    return Void{};
  return sync_unasked(call, file, fd);
}

/// cost  1 round trip; up to 3 after writes to other blocks than the first; and that of
///       sync_for_close()
Result<Flush::Reply> Shard::handle(Call& call, Flush& op) {
  TRY(const File file, file_of(call, op.fd));
  if (!file.state) return pass(call, op);
  const Result<Void> synced = sync_for_close(call, file, op.fd);
  const Result<Void> handed_over = hand_over_writes(call, file, op.fd);
  const Result<Void> dated = store_times(file.inode, file.state);
  SizeKeeper::request_release(*file.state);
  Result<Flush::Reply> reply = pass(call, op);  // releases the POSIX locks in any case
  TRY_VOID(synced);
  TRY_VOID(handed_over);
  // Caches and backups would take the file for unchanged.
  if ((op.fd->flags() & O_ACCMODE) != O_RDONLY) TRY_VOID(dated);
  return reply;
}

}  // namespace ashlar::shard
