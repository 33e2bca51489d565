// Acquires and caches the size lock, and updates the size and reach xattrs.
#include "xlators/features/shard/size_keeper.h"

#include <fcntl.h>

#include <algorithm>
#include <mutex>

#include "core/runtime/invariant.h"
#include "protocol/lock_keys.h"
#include "xlators/features/shard/allocation.h"
#include "xlators/features/shard/store.h"

namespace ashlar::shard {
namespace {

/// Unlike replicate's EAGAIN, this tells a program that its change may have taken effect.
std::unexpected<Error> replicas_keep_differing() {
  return fail(Errno::notconn, "shard", "each update of the file's size was interrupted");
}

/// How long an unused lock is kept.
constexpr Nanos idle_timeout = std::chrono::seconds(1);
/// The longest time that a lock is kept. It may have been lost with a connection, and a brick may
/// not send contention notifications.
constexpr Nanos held_max = std::chrono::seconds(10);

bool is_in_use(const SizeLock& lock) { return lock.is_held && lock.users > 0; }

/// Whether a reply describes an earlier state than the cache. Requests that overlap in time are
/// ordered by what they report, because a file only grows between two truncations.
bool is_overtaken(const FileState& state, const Sizes& sizes, std::uint64_t asked) {
  return asked < state.size_changed_at &&
         std::pair(sizes.truncations, sizes.size) < std::pair(state.truncations, state.stat.size);
}

}  // namespace

// --- The lock -----------------------------------------------------------------------------------

/// Locks the file's gfid as a name in the root. A lock on the file itself would stay behind when
/// the file migrates, and another client could then lock it on the new subvolume.
Result<Entrylk::Reply> SizeKeeper::lock(const InodePtr& inode, FileState& state, EntrylkCmd cmd) {
  Call call{.lk_owner = state.size_lock.owner};
  if (cmd == EntrylkCmd::lock) call.locks_since = state.size_lock.requested_at;
  Entrylk op = volume_lock(owner_, domain(), inode->gfid().text(), cmd);
  op.xdata.set_int(cluster::all_subvolumes_key, 1);
  return owner_.next(call, op);
}

Result<SizeKeeper::Hold> SizeKeeper::hold(const Call& caller, const File& file) {
  SizeLock& lock = file.state->size_lock;
  std::lock_guard turn(lock.turn);
  if (!lock.is_held) TRY_VOID(take(caller, file));
  ++lock.users;
  lock.last_use = owner_.lane().now();
  return Hold(file.state);
}

Result<Void> SizeKeeper::take(const Call&, const File& file) {
  if (nursery_.is_closing()) return fail(Errno::notconn, owner_.name());
  FileState& state = *file.state;
  // A request that has waited for a reconnect fails too, because of its time.
  constexpr int attempts_max = 3;
  for (int attempt = 1;; ++attempt) {
    state.size_lock.owner = LkOwner::from_number(owner_.lane().random());
    state.size_lock.requested_at = owner_.lane().now();
    state.size_lock.is_due = false;
    const Result<Entrylk::Reply> locked = lock(file.inode, state, EntrylkCmd::lock);
    if (locked) break;
    unlock(file.inode, state);  // some bricks may have granted the request
    if (locked.error() != Errno::notconn || attempt == attempts_max)
      return std::unexpected(locked.error());
  }
  invariant(!state.size_lock.is_held, "a client takes the size lock of a file once");
  state.size_lock.is_held = true;
  state.size_lock.is_size_known = state.size_lock.is_tail_clear = false;
  state.size_lock.since = owner_.lane().now();
  nursery_.spawn(
      [this, inode = file.inode, shared = file.state] { release_when_idle(inode, shared); });
  return Void{};
}

/// Releases the lock on request, after held_max, or after idle_timeout without a user.
void SizeKeeper::release_when_idle(const InodePtr& inode, const FileStatePtr& state) {
  SizeLock& lock = state->size_lock;
  for (bool is_over = false; !is_over;) {
    Nanos end = lock.since + held_max;
    if (lock.users == 0) end = std::min(end, lock.last_use + idle_timeout);
    is_over = lock.is_due || owner_.lane().now() >= end || lock.changed.wait(end) == Wake::canceled;
  }
  Shield shield;
  std::lock_guard turn(lock.turn);
  lock.changed.wait_until([&] { return lock.users == 0; });
  lock.is_held = lock.is_size_known = false;
  lock.changed.notify_all();
  unlock(inode, *state);
}

void SizeKeeper::await_release(FileState& state) {
  SizeLock& lock = state.size_lock;
  const Shield shield;
  lock.changed.wait_until([&] { return !lock.is_held || !lock.is_due; });
}

Result<Void> SizeKeeper::check_posix_locks(const Call& caller, const File& file) {
  if (!file.has_locks) return Void{};
  Call call = caller;
  Lk probe = lock_probe(file.fd);
  TRY_VOID(owner_.next(call, probe));
  return Void{};
}

/// A cached lock from before the grant proves nothing, because it may have been lost.
Result<Void> SizeKeeper::await_last_holder(const Call& caller, const File& file) {
  FileState& state = *file.state;
  if (state.size_lock.since >= state.posix_locked_at) return Void{};
  if (state.size_lock.is_held) {
    request_release(state);
    await_release(state);
  }
  TRY_VOID(hold(caller, file));
  store_.forget_all(file.gfid());  // a replica may have missed those changes
  return Void{};
}

/// Returns the call for a request that relies on the size lock, if this client has it.
Call SizeKeeper::under_lock(const Call& caller, const FileState& state) {
  const SizeLock& lock = state.size_lock;
  return cluster::relying_on_locks(as_root(caller), lock.is_held ? lock.requested_at : never);
}

void SizeKeeper::unlock(const InodePtr& inode, FileState& state) {
  invariant(state.size_lock.users == 0 && !state.size_lock.is_size_known,
            "nothing relies on a size lock that is released");
  if (auto done = lock(inode, state, EntrylkCmd::unlock); !done)
    log_.debug("<gfid:{}>: cannot release the size lock: {}; the brick drops it at disconnect",
               inode->gfid().text(), describe(done.error()));
}

// --- Sizes --------------------------------------------------------------------------------------

/// Drops the cached shards if another client has truncated the file. A removed shard must not be
/// read by its gfid, because a replica that missed the removal still has it.
void SizeKeeper::adopt_sizes(FileState& state, const Sizes& sizes, std::uint64_t own_truncations) {
  if (sizes.truncations != state.truncations + own_truncations) store_.forget_all(state.stat.gfid);
  if (sizes.truncations != state.truncations || sizes.size != state.stat.size)
    state.size_changed_at = ++changes_;
  state.set_sizes(sizes);
}

void SizeKeeper::observe(FileState& state, const Sizes& sizes, std::uint64_t asked) {
  const SizeLock& lock = state.size_lock;
  // Under the lock, ignore a reply that this client's own updates may have made obsolete. Other
  // replies count, because GlusterFS clients change the size without the lock.
  if (lock.is_held && lock.is_size_known && asked < state.size_owned_at) return;
  if (is_overtaken(state, sizes, asked)) return;
  if (sizes.size != state.stat.size)
    state.record_unknown_from(std::min(sizes.size, state.stat.size) / state.block_size);
  adopt_sizes(state, sizes, 0);
}

Result<Void> SizeKeeper::ensure_size_known(const Call& caller, const File& file) {
  SizeLock& lock = file.state->size_lock;
  invariant(is_in_use(lock), "the size is known only under the size lock");
  if (lock.is_size_known) return Void{};
  Fstat op{.fd = file.fd};
  op.xdata.set_int(cluster::after_lock_key, 1);
  TRY_VOID(read_size(under_lock(caller, *file.state), file, std::move(op)));
  if (const auto failed = std::exchange(file.state->failed_growth, {});
      failed.size == file.state->stat.size)
    file.state->refused_blocks += failed.blocks;
  lock.is_size_known = lock.is_held;
  file.state->size_owned_at = ++changes_;  // a reply that is still on its way may predate the lock
  return Void{};
}

/// Adds a change that does not depend on the size. Before any addition, replicate makes differing
/// replicas equal and returns EAGAIN, so the request is repeated.
Result<Fxattrop::Reply> SizeKeeper::add_constant(const Call& caller, const File& file,
                                                 const Sizes& change) {
  constexpr int attempts_max = 3;
  for (int attempt = 1;; ++attempt) {
    Call call = as_root(caller);
    Fxattrop op{.fd = file.fd, .flags = XattropFlags::add64};
    op.dict.set_bytes(sizes_key, change.encode());
    op.xdata.set_int(counter_keys::was_read, 1);
    Result<Fxattrop::Reply> reply = owner_.next(call, op);
    if (reply) file.state->has_doubtful_sizes = false;
    if (reply || reply.error() != Errno::again) return reply;
    if (attempt == attempts_max) return replicas_keep_differing();
  }
}

Result<Void> SizeKeeper::make_replicas_agree(const Call& caller, const File& file) {
  TRY_VOID(add_constant(caller, file, {}));
  return Void{};
}

Result<Void> SizeKeeper::shrink(const Call& caller, const File& file, std::uint64_t size) {
  FileState& state = *file.state;
  if (const std::uint64_t last = last_block(state.stat.size, state.block_size); last > state.reach)
    TRY_VOID(store_reach(caller, file, last, true));
  state.size_lock.is_tail_clear = false;
  // A quota that has refused these blocks must not refuse the truncation because of them.
  const std::int64_t refused = std::exchange(state.refused_blocks, 0);
  Result<Void> lowered = truncate(caller, file, size, 0);
  state.refused_blocks += refused;
  return lowered;
}

Result<Void> SizeKeeper::record_clear_tail(const Call& caller, const File& file,
                                           std::int64_t blocks) {
  FileState& state = *file.state;
  invariant(is_in_use(state.size_lock), "the tail of a file is cleared under the size lock");
  // The sum of all changes can be too high, for example if it includes reserved space.
  const auto counted = static_cast<std::int64_t>(state.stat.blocks);
  const std::int64_t change =
      std::min(blocks + state.refused_blocks, blocks_max(state.stat.size) - counted);
  const std::int64_t freed = std::min(-std::min<std::int64_t>(change, 0), counted);
  const Sizes step{.blocks = static_cast<std::uint64_t>(-freed), .truncations = 1};
  TRY(const Fxattrop::Reply reply, add_constant(caller, file, step));
  state.refused_blocks = std::max<std::int64_t>(change, 0);
  state.size_owned_at = ++changes_;
  if (const auto sizes = Sizes::parse(reply.dict.get_bytes(sizes_key).value_or("")))
    adopt_sizes(state, *sizes, step.truncations);
  const std::uint64_t last = last_block(state.stat.size, state.block_size);
  return state.reach > last ? store_reach(caller, file, last, true) : Void{};
}

Result<Void> SizeKeeper::confirm(const Call& caller, const File& file, std::uint64_t end,
                                 const Hold* held) {
  FileState& state = *file.state;
  if (end <= state.confirmed_size) return Void{};
  TRY_VOID(make_replicas_agree(caller, file));
  TRY_VOID(refresh(caller, file));
  state.confirmed_size = state.stat.size;
  return end <= state.stat.size || held == nullptr ? Void{} : count(caller, file, end, 0, held);
}

/// The last holder of a POSIX lock may have died within a truncation.
bool SizeKeeper::is_recent(const FileState& state, Nanos now) {
  const SizeLock& lock = state.size_lock;
  return (lock.is_held && lock.is_size_known && !lock.is_due) ||
         state.size_read_at >= std::max(now - size_age_max, state.posix_locked_at);
}

Result<Void> SizeKeeper::ensure_size_recent(const Call& caller, const File& file) {
  const Nanos began = owner_.lane().now();
  const std::lock_guard turn(file.state->reading_size);
  return is_recent(*file.state, began) ? Void{} : refresh(caller, file);
}

Result<Void> SizeKeeper::refresh(const Call& caller, const File& file) {
  return read_size(caller, file, Fstat{.fd = file.fd});
}

Result<Void> SizeKeeper::read_size(const Call& caller, const File& file, Fstat op) {
  if (file.state->has_doubtful_sizes) TRY_VOID(make_replicas_agree(caller, file));
  const std::uint64_t asked = changes_;
  const Nanos sent = owner_.lane().now();
  Call call = as_root(caller);
  op.xdata.set_uint(sizes_key, 32);
  op.xdata.set_uint(reach_key, 8);
  op.xdata.set_int(quota_keys::room, 1);
  TRY(const Fstat::Reply reply, owner_.next(call, op));
  file.state->quota_room = reply.xdata.get_int(quota_keys::room);
  const auto sizes = Sizes::parse(reply.xdata.get_bytes(sizes_key).value_or(""));
  if (!sizes)
    return fail(Errno::io, owner_.name(),
                "<gfid:" + file.gfid().text() + "> has no valid xattr " +
                    std::string(sizes_key.text) + "; restore it on its brick");
  file.state->observe(reply.stat);
  if (reply.stat.nlink == 0 && !file.state->marker_size) file.state->marker_size = 0;
  file.state->reach = parse_block_size(reply.xdata.get_bytes(reach_key).value_or("")).value_or(0);
  observe(*file.state, *sizes, asked);
  file.state->size_read_at = std::max(file.state->size_read_at, sent);
  return Void{};
}

Result<Void> SizeKeeper::store_reach(const Call& caller, const File& file, std::uint64_t last,
                                     bool frees_space) {
  invariant(is_in_use(file.state->size_lock), "the reach changes under the size lock");
  Call call = under_lock(caller, *file.state);
  Fsetxattr op{.fd = file.fd};
  op.dict.set_bytes(reach_key, encode_block_size(last));
  if (frees_space) op.xdata.set_int(keys::internal_fop, 1);  // it may use the brick's reserve
  file.state->stored_reach = std::min(file.state->stored_reach, last);
  TRY_VOID(owner_.next(call, op));
  file.state->reach = file.state->stored_reach = last;
  ++file.state->size_changes;
  return Void{};
}

Result<Void> SizeKeeper::reach(const Call& caller, const File& file, std::uint64_t last) {
  FileState& state = *file.state;
  if (last <= last_block(state.stat.size, state.block_size)) return Void{};
  std::lock_guard turn(state.reaching);
  TRY_VOID(ensure_size_known(caller, file));
  if (last <= state.last_admitted()) return Void{};
  return store_reach(caller, file, std::max(last, state.reach));
}

Result<Void> SizeKeeper::add(const Call& caller, const File& file, std::int64_t bytes,
                             std::int64_t blocks) {
  FileState& state = *file.state;
  invariant(bytes == 0 || is_in_use(state.size_lock), "the size changes under the size lock");
  constexpr int attempts_max = 4;
  // A discard must not be refused because of an earlier write.
  if (bytes != 0 || blocks > 0) blocks += std::exchange(state.refused_blocks, 0);
  for (int attempt = 0; attempt < attempts_max && (bytes != 0 || blocks != 0); ++attempt) {
    const std::uint64_t expected = state.stat.size + static_cast<std::uint64_t>(bytes);
    Call call = bytes == 0 ? as_root(caller) : under_lock(caller, state);
    if (bytes != 0) ++state.sent_size_updates;
    Fxattrop op{.fd = file.fd, .flags = XattropFlags::add64};
    const Sizes change{.size = static_cast<std::uint64_t>(bytes),
                       .blocks = static_cast<std::uint64_t>(blocks),
                       .truncations = bytes < 0 ? 1u : 0u};
    op.dict.set_bytes(sizes_key, change.encode());
    op.xdata.set_int(counter_keys::was_read, 1);
    op.xdata.set_int(quota_keys::room, 1);
    const std::uint64_t asked = state.size_owned_at = ++changes_;
    const Result<Fxattrop::Reply> reply = owner_.next(call, op);
    state.size_owned_at = ++changes_;
    if (reply) state.quota_room = reply->xdata.get_int(quota_keys::room);
    if (!reply && reply.error() == Errno::dquot) {
      state.quota_room = 0;
      state.refused_blocks += blocks;
    }
    if (!reply && reply.error() == Errno::notconn && bytes > 0)
      state.failed_growth = {.size = expected - change.size, .blocks = blocks};
    if (!reply) {
      state.size_lock.is_size_known = false;  // the addition may or may not have been applied
      state.has_doubtful_sizes = true;
      return std::unexpected(reply.error());
    }
    const auto sizes = Sizes::parse(reply->dict.get_bytes(sizes_key).value_or(""));
    if (!sizes)
      return fail(
          Errno::io, owner_.name(),
          "<gfid:" + file.gfid().text() + ">: the brick returned no valid size after an update");
    if (bytes == 0 && is_overtaken(state, *sizes, asked)) break;
    adopt_sizes(state, *sizes, change.truncations);
    state.confirmed_size = sizes->size;
    if (!state.size_lock.is_held || bytes == 0 || sizes->size == expected) break;
    // Distribute repeats an xattrop that raced with the end of a migration by GlusterFS, and the
    // migrated xattr may already include the addition.
    const bool is_counted_twice = sizes->size == expected + static_cast<std::uint64_t>(bytes);
    // Otherwise the size differed from the one that was read: it came from a replica with a change
    // in doubt, or another client takes no lock, as GlusterFS clients do. If both clients extended
    // the file, both added the range up to the smaller of the two ends.
    const std::uint64_t before = sizes->size - static_cast<std::uint64_t>(bytes);
    const std::uint64_t right =
        is_counted_twice || bytes < 0 ? expected : std::max(before, expected);
    bytes = static_cast<std::int64_t>(right - sizes->size);
    blocks = is_counted_twice ? -blocks : 0;
  }
  return Void{};
}

Result<Void> SizeKeeper::set(const Call& caller, const File& file, std::uint64_t size,
                             std::int64_t blocks) {
  FileState& state = *file.state;
  constexpr int attempts_max = 3;
  const bool grows = size > state.stat.size;
  const std::int64_t blocks_after =
      std::max<std::int64_t>(0, static_cast<std::int64_t>(state.stat.blocks) + blocks);
  for (int attempt = 1;; ++attempt) {
    const std::uint64_t before = state.stat.size, updates = state.sent_size_updates;
    const Result<Void> added = add(caller, file, static_cast<std::int64_t>(size - before), blocks);
    if (added || added.error() != Errno::again) return added;
    TRY_VOID(ensure_size_known(caller, file));
    if (state.stat.size == before) state.sent_size_updates = updates;  // it is not in doubt
    if (attempt == attempts_max) return replicas_keep_differing();
    if (grows) size = std::max(size, state.stat.size);
    // The replica that heal has chosen may or may not have this change of the allocation.
    blocks = std::clamp(blocks_after - static_cast<std::int64_t>(state.stat.blocks),
                        std::min<std::int64_t>(blocks, 0), std::max<std::int64_t>(blocks, 0));
  }
}

/// After an interrupted write, the replicas may agree on a larger size than the one that was read.
/// An extension keeps that size, but a truncation must not.
Result<Void> SizeKeeper::truncate(const Call& caller, const File& file, std::uint64_t size,
                                  std::int64_t blocks) {
  if (size == file.state->stat.size) {
    TRY_VOID(make_replicas_agree(caller, file));
    TRY_VOID(refresh(caller, file));
  }
  TRY_VOID(set(caller, file, size, blocks));
  return file.state->stat.size > size ? set(caller, file, size, 0) : Void{};
}

/// Sends one update for a batch. The reply reveals a truncation by another client.
Result<Void> SizeKeeper::commit_count(const Call& caller, const File& file, const Count& count) {
  const FileState& state = *file.state;
  if (state.size_lock.is_held && state.size_lock.is_size_known && count.end > state.stat.size)
    return set(caller, file, count.end, count.blocks);
  if (count.blocks == 0) return refresh(caller, file);
  Result<Void> added = add(caller, file, 0, count.blocks);
  if (!added && added.error() == Errno::again) added = add(caller, file, 0, count.blocks);
  if (added || (added.error() != Errno::notconn && added.error() != Errno::again)) return added;
  return refresh(caller, file);
}

Result<Void> SizeKeeper::count(const Call& caller, const File& file, std::uint64_t end,
                               std::int64_t blocks, const Hold* held) {
  FileState& state = *file.state;
  if (!state.next_count) state.next_count = std::make_shared<Count>();
  const std::shared_ptr<Count> mine = state.next_count;
  if (held != nullptr) mine->end = std::max(mine->end, end);
  mine->blocks += blocks;
  {
    std::lock_guard turn(state.counting);
    if (!mine->outcome) {
      invariant(state.next_count == mine, "only the sender of a batch detaches it");
      state.next_count.reset();
      mine->outcome = commit_count(caller, file, *mine);
    }
  }
  TRY_VOID(*mine->outcome);
  if (end <= state.stat.size || held == nullptr) return Void{};
  TRY_VOID(ensure_size_known(caller, file));
  return end <= state.stat.size ? Void{} : count(caller, file, end, 0, held);
}

}  // namespace ashlar::shard
