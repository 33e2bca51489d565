// Durability: fsync of all shards of a file, and of its size.
//
// Shards are on other bricks than the file's size, and each brick can lose its unsynced changes
// independently. So the size or the reach is synced before a shard is created that only they
// account for, and a truncation syncs the lower size before it removes data from shards.
#include <algorithm>
#include <mutex>
#include <set>
#include <shared_mutex>

#include "protocol/caller_flags.h"
#include "xlators/features/shard/shard.h"

namespace ashlar::shard {
namespace {

/// The number of shards that one fsync syncs in parallel.
constexpr std::size_t syncs_max = 16;
constexpr const char* lost_writes_text = "earlier writes to the file did not reach the disk";

/// Runs `sync` for every item, also after a failure, and returns the first error. Suspends
template <class Item, class Sync>
Result<Void> sync_each(const std::vector<Item>& items, Sync sync) {
  Result<Void> outcome = Void{};
  for (std::size_t first = 0; first < items.size(); first += syncs_max) {
    const std::span batch =
        std::span(items).subspan(first, std::min(syncs_max, items.size() - first));
    for (const Result<Void>& one : parallel(batch, sync))
      if (outcome) outcome = one;
  }
  return outcome;
}

/// The indexes of the blocks that have writes in progress.
std::set<std::uint64_t> blocks_being_written(const FileState& state) {
  std::set<std::uint64_t> blocks;
  for (const auto& [offset, end] : state.pending_writes)
    for (const Part& part : split(offset, end - offset, state.block_size))
      blocks.insert(part.block);
  return blocks;
}

/// Whether a sync has to store the time of the last write. An fdatasync does not while block 0 has
/// a time that is nearly as recent, because other clients distrust the times of so young a file.
bool must_store_times(const FileState& state, bool is_data_only) {
  constexpr Nanos lag_max = std::chrono::milliseconds(500);
  if (!state.written_at || state.is_time_stored) return false;
  const FileTime &latest = *state.written_at, &stored = state.stored_time;
  if (!is_data_only || latest < stored || latest.sec - stored.sec > 1) return true;
  return std::chrono::seconds(latest.sec - stored.sec) + Nanos(latest.nsec) - Nanos(stored.nsec) >
         lag_max;
}

/// Whether the writes in progress will change block 0 in a way that `op` has to make durable.
bool will_change_base(const FileState& state, const Fsync& op) {
  return std::ranges::any_of(state.pending_writes, [&](const auto& write) {
    return write.second > state.stat.size || (!op.datasync && write.first >= state.block_size);
  });
}

/// Whether an earlier request has compared the write stamp for `op`. That holds after the early
/// sync of the same call. The kernel follows each write with O_DSYNC by an fdatasync, so those
/// compare it once a second, and after a lock was granted.
bool is_stamp_compared(const FileState& state, const Fsync& op, Nanos now) {
  if (state.stamp_series && state.stamp_series == op.xdata.get_int(sync_keys::series)) return true;
  return op.datasync && (op.fd->flags() & O_DSYNC) != 0 &&
         state.stamp_compared_at > std::max(state.posix_locked_at, now - std::chrono::seconds(1));
}

}  // namespace

/// Syncs a shard, or block 0, through an anonymous fd. A brick reports a failed write-back only
/// once to such an fd, so the file remembers it for all its open fds. Suspends; cost 1 round trip
Result<Void> Shard::sync_block(const Call& caller, const File& file, const InodePtr& block,
                               bool is_data_only, const Dict& xdata) {
  Call call = as_root(caller);
  Fsync sync{.fd = Fd::anonymous(block, O_RDWR), .datasync = is_data_only, .xdata = xdata};
  const Result<Fsync::Reply> synced = next(call, sync);
  if (synced) return Void{};
  const Errno code = synced.error().code;
  const std::string& cause = synced.error().detail;
  if (code != Errno::notconn && code != Errno::canceled && !is_gone(code))
    account(file).owe_to_open_fds(raise(code, cause.empty() ? lost_writes_text : cause).error());
  return std::unexpected(synced.error());
}

/// Runs a step of a write or truncation that ends with a sync. If that reports the loss of earlier
/// changes, the report is kept for the application's next fsync, and the step is repeated because
/// it may be among them. Each brick of a set can have a report of its own. Suspends
Result<Void> Shard::run_durable_step(const File& file, const std::function<Result<Void>()>& step) {
  constexpr int reports_max = 32;
  for (int reports = 0;; ++reports) {
    Result<Void> done = step();
    if (done || !done.error().xdata.contains(recovery_keys::earlier_loss)) return done;
    account(file).owe_to_next_sync(done.error());
    if (reports == reports_max) return done;
  }
}

/// Makes the size and the reach durable. Suspends; cost 0 if they are, else 1 round trip
Result<Void> Shard::sync_size(const Call& call, const File& file) {
  FileState& state = *file.state;
  const std::uint64_t changes = state.size_changes;
  if (changes == state.synced_size_changes) return Void{};
  const Result<Void> synced = sync_block(call, file, file.inode, false);
  if (!synced && !is_gone(synced.error())) return synced;  // absent: the file was removed
  state.synced_size_changes = std::max(state.synced_size_changes, changes);
  return Void{};
}

/// Ends a synchronous write: makes the size durable, and the times as an fdatasync would. Writes
/// that end meanwhile wait and share the result, because syncs of one block run one after another.
/// Suspends; cost 0 to 2 round trips
Result<Void> Shard::sync_attributes(const Call& call, const File& file) {
  FileState& state = *file.state;
  const bool needs_times = must_store_times(state, true);
  const std::uint64_t changes = state.size_changes;
  const std::lock_guard turn(state.syncing_attributes);
  if (!needs_times && state.synced_size_changes >= changes) return Void{};
  if (must_store_times(state, true)) {
    TRY_VOID(store_times(file.inode, file.state));
    ++state.size_changes;
  }
  return sync_size(call, file);
}

/// Handles a missing shard that this client has written. Unless a truncation explains that, the
/// brick has lost the shard, and the file records EIO. Suspends; cost 2 round trips
Result<Void> Shard::check_truncated(const Call& call, const File& file, const WrittenShard& shard) {
  // Any truncation removes what a failed write has left beyond the end, and only one that shrinks
  // the file is counted.
  if (!shard.is_acknowledged) return Void{};
  FileState& state = *file.state;
  std::shared_lock shared(state.data);
  TRY(const SizeKeeper::Hold held, sizes_.hold(call, file));  // awaits a truncation in progress
  TRY_VOID(sizes_.refresh(call, file));
  if (state.truncations != shard.truncations) return Void{};
  log_.error(
      "<gfid:{}>: shard {} is gone with writes that were not synced; did a brick lose power?",
      file.gfid().text(), shard.index);
  account(file).owe_to_open_fds(raise(Errno::io, lost_writes_text).error());
  return Void{};
}

/// Syncs the shards that this client has written. An early sync includes those that it is writing.
/// Suspends; cost 1 round trip for 16 shards
Result<Void> Shard::sync_written(const Call& call, const File& file, const Fsync& op) {
  FileState& state = *file.state;
  std::set<std::uint64_t> in_progress;
  if (op.xdata.contains(sync_keys::early)) in_progress = blocks_being_written(state);
  in_progress.erase(0);
  for (const std::uint64_t index : in_progress)
    if (const InodePtr shard = store_.find(call, file.gfid(), index).value_or(InodePtr()))
      state.record_unsynced({.inode = shard,
                             .index = index,
                             .truncations = state.truncations,
                             .is_acknowledged = false});
  std::vector<WrittenShard> written;
  for (auto& [gfid, shard] : std::exchange(*state.unsynced, {}))
    written.push_back(std::move(shard));
  return sync_each(written, [&](const WrittenShard& shard) {
    Dict xdata;
    if (const auto series = op.xdata.get_int(sync_keys::series))
      xdata.set_int(sync_keys::series, *series);
    if (in_progress.contains(shard.index)) xdata.set_int(sync_keys::early, 1);
    Result<Void> synced = sync_block(call, file, shard.inode, op.datasync, xdata);
    if (!synced && is_gone(synced.error())) synced = check_truncated(call, file, shard);
    if (synced) return synced;
    WrittenShard& known = state.unsynced->try_emplace(shard.inode->gfid(), shard).first->second;
    if (!known.is_acknowledged) known = shard;
    return synced;
  });
}

/// Syncs the shards that may have unsynced writes of which this client has no record: those of
/// another client, or its own from before it dropped the file from its cache.
/// Suspends; cost 0, or 1 round trip and 2 for 16 shards
Result<Void> Shard::sync_unknown(const Call& call, const File& file) {
  FileState& state = *file.state;
  if (!state.unknown_from) return Void{};
  TRY_VOID(sizes_.refresh(call, file));
  const std::uint64_t first = std::exchange(state.unknown_from, std::nullopt).value_or(1);
  const auto sync = [&]() -> Result<Void> {
    TRY(const std::vector<std::uint64_t> indexes,
        store_.candidates(call, file.gfid(), first,
                          last_block(state.stat.size, file.block_size())));
    return sync_each(indexes, [&](std::uint64_t index) -> Result<Void> {
      TRY(const InodePtr shard, store_.find(call, file.gfid(), index));
      const Result<Void> synced = shard ? sync_block(call, file, shard, false) : Void{};
      return synced || is_gone(synced.error()) ? Void{} : synced;
    });
  };
  Result<Void> outcome = sync();
  if (!outcome) state.record_unknown_from(first);
  return outcome;
}

/// Changes the write stamp if this client has left unsynced writes in shards, so that an fsync on
/// another client covers them. The step is random, because heal can undo an interrupted one that
/// another client has seen. Returns false on failure. Suspends; cost 0 or 1 round trip
bool Shard::announce_writes(const InodePtr& inode, const FileStatePtr& state) {
  if (state->announced_changes == state->shard_changes) return true;
  const Shield shield;
  const std::lock_guard turn(state->syncing);
  const std::uint64_t changes = state->shard_changes;
  if (state->unsynced->empty()) state->announced_changes = changes;
  if (state->announced_changes == changes) return true;
  const File file{.inode = inode, .fd = Fd::anonymous(inode, O_RDWR), .state = state};
  const std::uint64_t step = 1 + (lane().random() >> 44U);
  const Result<Void> added =
      sizes_.add_to_write_stamp(caller_flags::for_housekeeping(), file, step);
  if (added || is_gone(added.error())) {
    state->write_stamp += step;
    state->announced_changes = changes;
    return true;
  }
  log_.info("<gfid:{}>: cannot announce unsynced writes to other clients: {}", inode->gfid().text(),
            describe(added.error()));
  if (added.error() == Errno::notconn && !nursery_.is_closing()) publish_later(file);
  return false;
}

/// Makes all shards unknown if another client has announced writes. Suspends; cost 1 round trip
Result<Void> Shard::compare_write_stamp(const Call& call, const File& file, const Fsync& op) {
  FileState& state = *file.state;
  const Nanos sent = lane().now();
  Fstat look{.fd = file.fd};
  look.xdata.set_uint(sizes_key, 32);
  TRY(const auto reply, unless_gone(store_.files(call).send(std::move(look))));
  if (!reply) return Void{};
  const auto sizes = Sizes::parse(reply->xdata.get_bytes(sizes_key).value_or(""));
  // sync_unknown() reports a damaged xattr.
  if (!sizes || std::exchange(state.write_stamp, sizes->write_stamp) != sizes->write_stamp)
    state.record_unknown_from(1);
  state.stamp_compared_at = sent;
  state.stamp_series = op.xdata.get_int(sync_keys::series);
  return Void{};
}

/// Syncs block 0 through the caller's fd. Suspends; cost 0 or 1 round trip
Result<Fsync::Reply> Shard::sync_base(Call call, const File& file, Fsync op) {
  FileState& state = *file.state;
  const std::uint64_t changes = state.size_changes;
  OpenFile* const open = op.fd->slots().get<OpenFile>(index());
  if (changes != state.synced_size_changes) {
    op.datasync = false;  // the size is an xattr, which fdatasync need not commit
    op.xdata.erase(sync_keys::series);
  } else if (open && op.datasync && (op.fd->flags() & O_DSYNC) != 0 &&
             state.stat.size > state.block_size) {
    // The kernel sends this after each write, which may have gone to another block. Block 0 is then
    // treated like a shard, and synced for this client's changes.
    if (!open->sync_series) open->sync_series = static_cast<std::int64_t>(lane().random() >> 1U);
    op.xdata.set_int(sync_keys::series, *open->sync_series);
  }
  TRY(Fsync::Reply reply, pass(call, op));
  state.synced_size_changes = std::max(state.synced_size_changes, changes);
  return reply;
}

/// Syncs all blocks. Block 0 comes last if it has a new size, which must not become durable before
/// the data, or if it has yet to receive the times. Suspends
Result<Fsync::Reply> Shard::sync_all(const Call& call, const File& file, const Fsync& op) {
  FileState& state = *file.state;
  const bool is_early = op.xdata.contains(sync_keys::early);
  const bool stores_times = must_store_times(state, op.datasync);
  const bool is_base_last = state.size_changes != state.synced_size_changes || state.unknown_from ||
                            stores_times || (is_early && will_change_base(state, op));
  Result<Void> dated = Void{};
  Result<Fsync::Reply> reply = Fsync::Reply{};
  Nursery beside;
  if (stores_times) beside.spawn([&] { dated = store_times(file.inode, file.state); });
  if (!is_base_last) beside.spawn([&] { reply = sync_base(call, file, op); });
  const Result<Void> written = sync_written(call, file, op);
  const Result<Void> unknown = is_base_last && !is_early ? sync_unknown(call, file) : Void{};
  beside.join();
  if (is_base_last && !is_early) reply = sync_base(call, file, op);
  TRY_VOID(written);
  TRY_VOID(unknown);
  TRY_VOID(dated);
  return reply;
}

/// As sync_all(), and also covers the writes that other clients have announced. There seldom are
/// any, so the stamp is read beside the syncs. Suspends
Result<Fsync::Reply> Shard::sync_for_all_clients(const Call& call, const File& file,
                                                 const Fsync& op) {
  const FileState& state = *file.state;
  if (is_stamp_compared(state, op, lane().now())) return sync_all(call, file, op);
  Result<Void> compared = Void{};
  Nursery beside;
  beside.spawn([&] { compared = compare_write_stamp(call, file, op); });
  if (state.unknown_from) beside.join();  // otherwise all shards might be synced twice
  Result<Fsync::Reply> reply = sync_all(call, file, op);
  beside.join();
  if (!reply) return reply;
  TRY_VOID(compared);
  if (!state.unknown_from || op.xdata.contains(sync_keys::early)) return reply;
  return sync_all(call, file, op);
}

/// cost  1 round trip; 2 or more after a change of the size, for an fsync after writes to shards,
///       after writes of another client, and for the first sync of a file that this client did not
///       create
Result<Fsync::Reply> Shard::handle(Call& call, Fsync& op) {
  TRY(const File file, file_of(call, op.fd));
  if (!file.state) return pass(call, op);
  std::lock_guard turn(file.state->syncing);  // a second caller waits for the first one's shards
  ledger::LossCount before = account(file).losses();  // an anonymous fd counts as opened just now
  Result<Fsync::Reply> reply = sync_for_all_clients(call, file, op);
  TRY_VOID(account(file).report(op.fd->is_anonymous()
                                    ? &before
                                    : &op.fd->slots().get_or_make<OpenFile>(index()).losses_seen));
  return reply;
}

}  // namespace ashlar::shard
