// Size and allocation: truncate, fallocate, discard, zerofill, seek.
#include <linux/falloc.h>

#include <algorithm>
#include <mutex>

#include "core/runtime/invariant.h"
#include "xlators/features/shard/allocation.h"
#include "xlators/features/shard/shard.h"

namespace ashlar::shard {
namespace {

/// The number of shards that one request changes in parallel.
constexpr std::size_t parts_max = 16;

bool is_range(std::uint64_t offset, std::uint64_t size) {
  return offset <= static_cast<std::uint64_t>(INT64_MAX) - std::min<std::uint64_t>(size, INT64_MAX);
}

}  // namespace

// --- truncate -----------------------------------------------------------------------------------

/// Removes all data beyond `size` from the blocks up to `last`, and returns the change in
/// allocation in units of 512 bytes. A power loss must neither undo the truncation that has made
/// this data obsolete, nor bring the data back, so both steps are synced. Suspends
Result<std::int64_t> Shard::truncate_shards(const Call& call, const File& file, std::uint64_t size,
                                            std::uint64_t last) {
  const std::uint64_t first = last_block(size, file.block_size());
  invariant(size >= file.state->stat.size, "only data beyond the size of a file is removed");
  if (std::max(first, last) > 0 && file.state->truncations > 0)
    TRY_VOID(run_durable_step(file, [&] { return sync_size(call, file); }));
  std::erase_if(*file.state->unsynced, [&](const auto& one) { return one.second.index > first; });
  TRY(const std::uint64_t freed, store_.remove(call, file.gfid(), first + 1, last,
                                               static_cast<std::uint64_t>(options_.deletion_rate)));
  const std::int64_t gained = -static_cast<std::int64_t>(freed);
  if (first == 0) return gained;
  const Ftruncate truncation{.offset = size - first * file.block_size()};
  InodePtr shard;
  TRY(const std::optional<PrePostReply> reply,
      store_.send(call, file.gfid(), first, truncation, {}, &shard));
  if (!reply) return gained;
  file.state->record_unsynced(shard, first);
  if (reply->poststat.size < reply->prestat.size) {
    bool is_repeated = false;
    TRY_VOID(run_durable_step(file, [&]() -> Result<Void> {
      if (std::exchange(is_repeated, true)) {
        TRY(const std::optional<PrePostReply> again,
            store_.send(call, file.gfid(), first, truncation, {}, &shard));
        if (!again) return Void{};
      }
      return sync_block(call, file, shard, false);
    }));
  }
  return gained + blocks_gained(*reply, false);
}

/// Gives block 0 the length that it has in a file of `size` bytes. Suspends; cost 1 round trip
template <class F>
Result<PrePostReply> Shard::truncate_base(Call call, F op, const File& file, std::uint64_t size) {
  op.offset = std::min(size, file.block_size());
  if constexpr (FdFop<F>) op.fd = file.fd;
  // Once the size is lowered, the trash would take block 0 for the whole file.
  if (file.state->reach > 0) op.xdata.set_int(trash::stale_key, 1);
  return next(call, op);
}

/// Prepares a change at `offset` that leaves a gap after the end of the file. Blocks can have data
/// there from an interrupted write or truncation, or from a write whose new size a power loss has
/// undone, and the gap must read as zeros. The caller holds no lock.
/// Suspends; cost 0 without a gap, else 1 round trip each time that the size lock is acquired
Result<Void> Shard::clear_tail_before(const Call& call, const File& file, std::uint64_t offset) {
  FileState& state = *file.state;
  if (!state.may_expose_tail(offset)) return Void{};
  const std::lock_guard alone(state.data);
  return sizes_.with_lock(call, file, [&](const SizeKeeper::Hold& held) -> Result<Void> {
    TRY_VOID(sizes_.ensure_size_known(call, file));
    return state.may_expose_tail(offset) ? clear_tail(held.guard(call), file) : Void{};
  });
}

/// The caller holds the size lock and knows the size. Suspends
Result<Void> Shard::clear_tail(const Call& call, const File& file) {
  FileState& state = *file.state;
  const std::uint64_t size = state.stat.size, last = last_block(size, file.block_size());
  // A truncation would also release the space that fallocate has reserved, so look first.
  Call own = as_root(call);
  Fstat look{.fd = file.fd};
  TRY(const std::optional<Fstat::Reply> block,
      last == 0 ? Result<std::optional<Fstat::Reply>>(next(own, look))
                : store_.send(call, file.gfid(), last, look));
  const bool is_long = block && block->stat.size > size - last * file.block_size();
  if (is_long || state.reach > last) {
    TRY_VOID(truncate_shards(call, file, size, state.reach));
    if (is_long && last == 0) TRY_VOID(truncate_base(own, Ftruncate{}, file, size));
    // The allocation has counted what a truncation has left, but not what a write has left.
    if (state.truncations > 0) TRY_VOID(sizes_.record_clear_tail(call, file, 0));
  }
  state.size_lock.is_tail_clear = true;
  return Void{};
}

/// The size alone says which bytes belong to the file, so its change is the commit point. A file
/// that shrinks gets its size first, and one that grows first loses the data beyond its old end.
/// cost  3 round trips to grow, and 5 to shrink; 1 for the lock; 3 more if it removes shards, and 2
///       for each, many in parallel
template <class F>
Result<PrePostReply> Shard::truncate_file(Call& call, F& op, const File& file) {
  if (!is_range(op.offset, 0)) return raise(Errno::inval);
  const std::lock_guard alone(file.state->data);
  Result<PrePostReply> reply = sizes_.with_lock(call, file, [&](const SizeKeeper::Hold& held) {
    return truncate_locked(held.guard(call), op, file);
  });
  // The size may be lower although the data remains. All clients know that after this time.
  if (!reply) this_fiber::sleep_for(SizeKeeper::size_age_max);
  return reply;
}

template <class F>
Result<PrePostReply> Shard::truncate_locked(Call call, const F& op, const File& file) {
  FileState& state = *file.state;
  TRY_VOID(sizes_.ensure_size_known(call, file));
  const Iatt before = state.stat;
  // This removes nothing of the file. The brick checks the caller's permission, and sets the times.
  TRY(PrePostReply reply, truncate_base(call, op, file, before.size));
  std::int64_t gained = blocks_gained(reply, false);
  const bool shrinks = op.offset<before.size, grows = op.offset> before.size;
  if (shrinks) TRY_VOID(sizes_.shrink(call, file, op.offset));
  const std::uint64_t kept = state.stat.size, last = last_block(kept, file.block_size());
  std::uint64_t reach = std::max(state.reach, last);
  // GlusterFS's clients leave data beyond the end without raising the reach. A lookup finds it, and
  // unlike a removal does not depend on a brick that is down.
  if (grows && reach == last) {
    TRY(const InodePtr beyond, store_.find(call, file.gfid(), last + 1));
    if (beyond) ++reach;
  }
  TRY(const std::int64_t in_shards, truncate_shards(call, file, kept, reach));
  gained += in_shards;
  if (shrinks && kept < file.block_size()) {
    TRY(reply, truncate_base(as_root(call), op, file, kept));
    gained += blocks_gained(reply, false);
  }
  // Without an earlier truncation, the allocation has never counted data beyond the end.
  if (state.truncations == 0) gained = 0;
  if (shrinks || gained != 0 || state.reach > last || has_reserved_space(state.stat))
    TRY_VOID(sizes_.record_clear_tail(call, file, gained));
  if (!shrinks) TRY_VOID(sizes_.truncate(call, file, op.offset, 0));
  state.observe(reply.poststat);
  return PrePostReply{.prestat = before, .poststat = state.stat};
}

Result<Truncate::Reply> Shard::handle(Call& call, Truncate& op) {
  TRY(const File file, file_of(call, op.loc.inode));
  return file.state ? truncate_file(call, op, file) : pass(call, op);
}
Result<Ftruncate::Reply> Shard::handle(Call& call, Ftruncate& op) {
  TRY(const File file, file_of(call, op.fd));
  return file.state ? truncate_file(call, op, file) : pass(call, op);
}

// --- Ranges -------------------------------------------------------------------------------------

/// The bricks of shards know nothing of the file's quotas, and the brick of block 0 learns of new
/// blocks only after they are allocated. So the client checks a range before it allocates it.
/// errors  dquot. Suspends; cost 0 unless the last known room is too small
Result<Void> Shard::check_quota(const Call& caller, const File& file, std::uint64_t offset,
                                std::uint64_t end) {
  constexpr std::uint64_t unit = 512;
  const FileState& state = *file.state;
  const auto fits = [&](bool fills_holes) {
    const std::uint64_t size = (state.stat.size + unit - 1) / unit * unit;
    const std::uint64_t holes = size - std::min(size, state.stat.blocks * unit);
    const std::uint64_t inside = std::min(end, size) - std::min(offset, size);
    const std::uint64_t needed =
        end - offset - inside + (fills_holes ? std::min(inside, holes) : 0);
    return !state.quota_room || needed <= static_cast<std::uint64_t>(*state.quota_room);
  };
  if (caller.is_internal() || fits(true)) return Void{};
  TRY_VOID(sizes_.refresh(caller, file));
  if (fits(true)) return Void{};
  if (!fits(false)) return raise(Errno::dquot);
  Call call = caller;
  Seek seek{.fd = file.fd, .offset = offset, .what = SeekWhat::hole};
  const Result<Seek::Reply> hole = handle(call, seek);
  if (!hole && hole.error() != Errno::nxio) return std::unexpected(hole.error());
  if (hole && hole->offset < std::min(end, state.stat.size)) return raise(Errno::dquot);
  return Void{};
}

/// Refuses to allocate a long range that cannot fit, which would fill every brick before it failed.
/// errors  nospc. Suspends; cost 0, or 1 round trip for more than 16 blocks
Result<Void> Shard::check_free_space(const Call& call, const File& file, std::uint64_t bytes) {
  const std::uint64_t needed = bytes - std::min(bytes, file.state->stat.blocks * 512);
  if (needed / parts_max <= file.block_size()) return Void{};
  TRY(const Statfs::Reply volume, store_.files(call).send(Statfs{.loc = Loc::of(inodes().root())}));
  if (needed <= volume.statfs.bfree * volume.statfs.frsize) return Void{};
  return raise(Errno::nospc, "the range is larger than the free space of the volume");
}

/// Returns nothing if the shard does not exist and the request does not need it.
template <class F>
Result<std::optional<PrePostReply>> Shard::change_part(const Call& caller, const File& file,
                                                       const F& op, const Part& part,
                                                       const SizeKeeper::Hold& held,
                                                       ChangedShards& changed) {
  Call call = caller;
  F change = op;
  change.fd = file.fd;
  change.offset = part.offset;
  change.size = part.size;
  change.xdata.set_uint(keys::write_update_atomic, 1);
  if (part.block == 0) {
    TRY(PrePostReply reply, next(call, change));
    return std::optional(std::move(reply));
  }
  Store::Admit admit;
  if constexpr (std::same_as<F, Fallocate>)
    admit = [&] { return admit_shard(caller, file, part.block, &held); };
  InodePtr shard;
  auto reply = store_.send(call, file.gfid(), part.block, change, admit, &shard);
  if (shard) changed.add(shard, part.block);
  return reply;
}

template Result<std::optional<PrePostReply>> Shard::change_part(const Call&, const File&,
                                                                const Discard&, const Part&,
                                                                const SizeKeeper::Hold&,
                                                                ChangedShards&);

/// cost  1 round trip for 16 blocks; 1 to 3 more for the size
template <class F>
Result<PrePostReply> Shard::change_range(Call& call, F& op, bool keeps_size) {
  TRY(const File file, file_of(call, op.fd));
  if (!file.state) return pass(call, op);
  if (op.size == 0) return raise(Errno::inval);
  if (!is_range(op.offset, op.size)) return raise(Errno::fbig);
  // Unlike a write, fallocate does not replace the data in its own range.
  const std::uint64_t gap_end = keeps_size ? 0 : op.offset + op.size;
  TRY_VOID(clear_tail_before(call, file, gap_end));
  // A missing shard does not reveal a truncation by another client, so read the size under lock.
  return with_clear_tail(call, file, gap_end, [&](const SizeKeeper::Hold& held) {
    return change_locked_range(held.guard_if_locked(call, file), op, file, keeps_size, held);
  });
}

template <class F>
Result<PrePostReply> Shard::change_locked_range(const Call& call, const F& op, const File& file,
                                                bool keeps_size, const SizeKeeper::Hold& held) {
  FileState& state = *file.state;
  TRY_VOID(sizes_.ensure_size_known(call, file));
  std::uint64_t end = op.offset + op.size;
  // New shards beyond the last block would leak when the file is removed. Shards up to the reach
  // are included: a failed write may have left data in them, which must not appear when the file
  // grows.
  if (keeps_size) {
    const std::uint64_t last =
        std::max(state.reach, last_block(state.stat.size, file.block_size()));
    end = std::min(end, (last + 1) * file.block_size());
  }
  if constexpr (!std::same_as<F, Discard>)
    TRY_VOID(check_quota(call, file, op.offset, op.offset + op.size));
  const Iatt before = state.stat;
  const std::uint64_t block_size = file.block_size(), first = op.offset / block_size;
  std::uint64_t count = op.offset < end ? last_block(end, block_size) - first + 1 : 0;
  // Only fallocate creates shards. The others change those that exist.
  constexpr bool creates = std::same_as<F, Fallocate>;
  std::vector<std::uint64_t> existing;
  if (count > 0 && creates) {
    TRY_VOID(check_free_space(call, file, end - op.offset));
  } else if (count > 0) {
    TRY(existing, store_.candidates(call, file.gfid(), first, first + count - 1));
    count = existing.size();
  }
  if (!keeps_size) {
    TRY_VOID(sizes_.reach(call, file, last_block(end, block_size)));
    TRY_VOID(cover_growth(call, file, end));
  }
  std::int64_t blocks = 0;
  ChangedShards changed(state);
  for (std::uint64_t done = 0; done < count;) {
    std::vector<Part> batch;
    for (; done < count && batch.size() < parts_max; ++done)
      batch.push_back(part_in(creates ? first + done : existing[done], op.offset, end, block_size));
    const auto answers = parallel(
        batch, [&](const Part& part) { return change_part(call, file, op, part, held, changed); });
    for (const auto& answer : answers) {
      if (!answer) return std::unexpected(answer.error());
      if (*answer) blocks += blocks_gained(**answer, keeps_size || has_reserved_space(before));
    }
  }
  const std::uint64_t reached = keeps_size ? 0 : end;
  if (reached > before.size || blocks != 0)
    TRY_VOID(sizes_.count(call, file, reached, blocks, &held));
  TRY_VOID(cover_growth(call, file, reached));
  record_write_time(call, file);
  changed.acknowledge(state.stat.size);
  return PrePostReply{.prestat = before, .poststat = state.stat};
}

Result<Fallocate::Reply> Shard::handle(Call& call, Fallocate& op) {
  Result<Fallocate::Reply> reply = change_range(call, op, (op.flags & FALLOC_FL_KEEP_SIZE) != 0);
  if (!reply) after_failed_change(call, op.fd);
  return reply;
}
Result<Discard::Reply> Shard::handle(Call& call, Discard& op) {
  return change_range(call, op, true);
}
/// A missing shard already reads as zeros, so none is created.
Result<Zerofill::Reply> Shard::handle(Call& call, Zerofill& op) {
  return change_range(call, op, false);
}

// --- seek ---------------------------------------------------------------------------------------

/// Returns the offset in the file at which one block has what `op` seeks, if it does.
/// Suspends; cost 1 round trip
Result<std::optional<std::uint64_t>> Shard::seek_in(Call& call, const File& file, const Seek& op,
                                                    std::uint64_t block) {
  const std::uint64_t start = block * file.block_size(), from = std::max(op.offset, start);
  Seek seek{.fd = file.fd, .offset = from - start, .what = op.what, .xdata = op.xdata};
  Result<std::optional<Seek::Reply>> found =
      block == 0 ? Result<std::optional<Seek::Reply>>(next(call, seek))
                 : store_.send(call, file.gfid(), block, seek);
  if (!found && found.error() != Errno::nxio) return std::unexpected(std::move(found).error());
  // The range beyond the end of a shard is a hole, unless the shard fills its block.
  if (!found || !*found) return op.what == SeekWhat::data ? std::nullopt : std::optional(from);
  if ((*found)->offset >= file.block_size()) return std::nullopt;
  return start + (*found)->offset;
}

/// errors  nxio: the offset is past the end of the file, or no data follows
/// cost    1 round trip, and 1 for each block that is examined; in a long hole, that of
///         Store::candidates
Result<Seek::Reply> Shard::handle(Call& call, Seek& op) {
  constexpr std::uint64_t nearby_blocks = 256;
  TRY(const File file, file_of(call, op.fd));
  if (!file.state) return pass(call, op);
  TRY_VOID(sizes_.refresh(call, file));
  const std::uint64_t size = file.state->stat.size, last = last_block(size, file.block_size());
  if (op.offset >= size) return raise(Errno::nxio);
  const bool wants_data = op.what == SeekWhat::data;
  std::optional<std::uint64_t> found;
  std::uint64_t block = op.offset / file.block_size();
  // The search for a hole ends at the first missing shard.
  const std::uint64_t last_nearby = wants_data ? std::min(last, block + nearby_blocks) : last;
  for (; !found && block <= last_nearby; ++block) {
    TRY(found, seek_in(call, file, op, block));
  }
  if (!found) {
    TRY(const std::vector<std::uint64_t> rest, store_.candidates(call, file.gfid(), block, last));
    for (auto one = rest.begin(); !found && one != rest.end(); ++one) {
      TRY(found, seek_in(call, file, op, *one));
    }
  }
  const std::uint64_t offset = std::min(found.value_or(size), size);
  if (wants_data && offset == size) return raise(Errno::nxio);
  return Seek::Reply{.offset = offset};
}

}  // namespace ashlar::shard
