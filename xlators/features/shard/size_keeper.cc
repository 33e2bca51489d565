#include "xlators/features/shard/size_keeper.h"

#include <fcntl.h>

#include <algorithm>
#include <mutex>

#include "protocol/inode_keys.h"

namespace ashlar::shard {
namespace {

/// An idle lock is kept for so long.
constexpr Nanos linger = std::chrono::seconds(1);
/// A lock is given back after so long in any case: it may have been lost with a connection, and
/// bricks need not tell that somebody waits.
constexpr Nanos held_max = std::chrono::seconds(10);

}  // namespace

// --- The lock -----------------------------------------------------------------------------------

/// The file's gfid as a name in the root: a lock on the file itself would stay where it is when the file
/// moves to another subvolume, and others would get one there.
Result<Entrylk::Reply> SizeKeeper::lock(const InodePtr& inode, FileState& state, EntrylkCmd cmd) {
  if (cmd == EntrylkCmd::lock) ++state.size_lock.requests;
  Call call{.lk_owner = state.size_lock.owner};
  Entrylk op{.loc = Loc::of(owner_.inodes().root()),
             .volume = domain(),
             .basename = inode->gfid().text(),
             .cmd = cmd,
             .type = EntrylkType::write};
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
  state.size_lock.owner = LkOwner::from_number(owner_.lane().random());
  state.size_lock.requests = 0;
  Result<Entrylk::Reply> locked = lock(file.inode, state, EntrylkCmd::lock);
  // With the connection the brick has dropped what it may have given; the next one waits for it.
  if (!locked && locked.error() == Errno::notconn)
    locked = lock(file.inode, state, EntrylkCmd::lock);
  if (!locked) {
    unlock(file.inode, state);
    return std::unexpected(locked.error());
  }
  state.size_lock.is_held = true;
  state.size_lock.is_size_known = state.size_lock.is_due = false;
  state.size_lock.since = owner_.lane().now();
  nursery_.spawn([this, inode = file.inode, shared = file.state] { keep(inode, shared); });
  return Void{};
}

/// Gives the lock back when it is due, or nobody has used it for a while.
void SizeKeeper::keep(const InodePtr& inode, const FileStatePtr& state) {
  SizeLock& lock = state->size_lock;
  for (bool is_over = false; !is_over;) {
    Nanos end = lock.since + held_max;
    if (lock.users == 0) end = std::min(end, lock.last_use + linger);
    is_over = lock.is_due || owner_.lane().now() >= end || lock.changed.wait(end) == Wake::canceled;
  }
  Shield shield;
  std::lock_guard turn(lock.turn);
  lock.changed.wait_until([&] { return lock.users == 0; });
  lock.is_held = lock.is_size_known = false;
  unlock(inode, *state);
}

void SizeKeeper::unlock(const InodePtr& inode, FileState& state) {
  for (; state.size_lock.requests > 0; --state.size_lock.requests)
    if (auto done = lock(inode, state, EntrylkCmd::unlock); !done)
      log_.debug("<gfid:{}>: cannot unlock its size: {}; the brick does when the connection ends",
                 inode->gfid().text(), describe(done.error()));
}

// --- Sizes --------------------------------------------------------------------------------------

/// A shard that another client has removed must not be read by its gfid: a replica that missed it has it still.
void SizeKeeper::take_over(FileState& state, const Sizes& sizes, std::uint64_t own_cuts) {
  if (sizes.cuts != state.cuts + own_cuts) store_.forget_all(state.stat.gfid);
  state.set_sizes(sizes);
}

Result<Void> SizeKeeper::learn(const Call& caller, const File& file) {
  SizeLock& lock = file.state->size_lock;
  if (lock.is_size_known) return Void{};
  TRY_VOID(refresh(caller, file));
  lock.is_size_known = lock.is_held;
  return Void{};
}

/// Replicate makes copies equal that may differ before anything is added, be it nothing, and then wants to be asked again.
Result<Void> SizeKeeper::settle(const Call& caller, const File& file) {
  constexpr int attempts_max = 3;
  for (int attempt = 1; file.state->has_doubtful_sizes; ++attempt) {
    Call call = as_root(caller);
    Fxattrop op{.fd = file.fd, .flags = XattropFlags::add64};
    op.dict.set_bytes(sizes_key, Sizes{}.encode());
    op.xdata.set_int(counter_keys::was_read, 1);
    const Result<Fxattrop::Reply> reply = owner_.next(call, op);
    if (reply) file.state->has_doubtful_sizes = false;
    if (!reply && (reply.error() != Errno::again || attempt == attempts_max))
      return std::unexpected(reply.error());
  }
  return Void{};
}

Result<Void> SizeKeeper::refresh(const Call& caller, const File& file) {
  TRY_VOID(settle(caller, file));
  const std::uint64_t asked = changes_;
  Call call = as_root(caller);
  Fstat op{.fd = file.fd};
  op.xdata.set_uint(sizes_key, 32);
  op.xdata.set_uint(reach_key, 8);
  TRY(const Fstat::Reply reply, owner_.next(call, op));
  const auto sizes = Sizes::parse(reply.xdata.get_bytes(sizes_key).value_or(""));
  if (!sizes)
    return fail(Errno::io, owner_.name(),
                "<gfid:" + file.gfid().text() + "> has no valid xattr " +
                    std::string(sizes_key.text) + "; restore it on its brick");
  file.state->see(reply.stat);
  if (reply.stat.nlink == 0 && !file.state->marked_size) file.state->marked_size = 0;
  file.state->reach = parse_block_size(reply.xdata.get_bytes(reach_key).value_or("")).value_or(0);
  see(*file.state, *sizes, asked);
  return Void{};
}

Result<Void> SizeKeeper::note_reach(const Call& caller, const File& file, std::uint64_t last) {
  Call call = as_root(caller);
  Fsetxattr op{.fd = file.fd};
  op.dict.set_bytes(reach_key, encode_block_size(last));
  TRY_VOID(owner_.next(call, op));
  file.state->reach = last;
  ++file.state->size_changes;
  return Void{};
}

Result<Void> SizeKeeper::reach(const Call& caller, const File& file, std::uint64_t last) {
  FileState& state = *file.state;
  if (last <= last_block(state.stat.size, state.block_size)) return Void{};
  std::lock_guard turn(state.reaching);
  TRY_VOID(learn(caller, file));
  if (last <= std::max(state.reach, last_block(state.stat.size, state.block_size))) return Void{};
  return note_reach(caller, file, last);
}

Result<Void> SizeKeeper::draw_back(const Call& caller, const File& file, std::uint64_t last) {
  return file.state->reach > last ? note_reach(caller, file, last) : Void{};
}

Result<Void> SizeKeeper::add(const Call& caller, const File& file, std::int64_t bytes,
                             std::int64_t blocks) {
  FileState& state = *file.state;
  constexpr int attempts_max = 4;
  for (int attempt = 0; attempt < attempts_max && (bytes != 0 || blocks != 0); ++attempt) {
    const std::uint64_t expected = state.stat.size + static_cast<std::uint64_t>(bytes);
    Call call = as_root(caller);
    Fxattrop op{.fd = file.fd, .flags = XattropFlags::add64};
    const Sizes change{.size = static_cast<std::uint64_t>(bytes),
                       .blocks = static_cast<std::uint64_t>(blocks),
                       .cuts = bytes < 0 ? 1u : 0u};
    op.dict.set_bytes(sizes_key, change.encode());
    op.xdata.set_int(counter_keys::was_read, 1);
    ++changes_;
    const Result<Fxattrop::Reply> reply = owner_.next(call, op);
    ++changes_;
    if (!reply) {
      state.size_lock.is_size_known = false;  // it may have been added, or not
      state.has_doubtful_sizes = true;
      return std::unexpected(reply.error());
    }
    const auto sizes = Sizes::parse(reply->dict.get_bytes(sizes_key).value_or(""));
    if (!sizes) return fail(Errno::io, owner_.name(), "a brick does not tell a file's new size");
    take_over(state, *sizes, change.cuts);
    if (!state.size_lock.is_held || bytes == 0 || sizes->size == expected) break;
    // Distribute repeats what met the end of the file's move to another subvolume: the xattr may
    // have gone there with the addition in it.
    const bool is_counted_twice = sizes->size == expected + static_cast<std::uint64_t>(bytes);
    // Or it had another size than was read: that came from a copy with a change in doubt, or a client takes no lock, as
    // GlusterFS's do. Where both have made it longer, both have added what lies up to the end of the shorter one.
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
  for (int attempt = 1;; ++attempt) {
    const Result<Void> added =
        add(caller, file, static_cast<std::int64_t>(size - state.stat.size), blocks);
    const bool may_repeat =
        !added && (added.error() == Errno::notconn || added.error() == Errno::again);
    if (!may_repeat || attempt == attempts_max) return added;
    TRY_VOID(lock(file.inode, state, EntrylkCmd::lock));
    TRY_VOID(learn(caller, file));
    blocks = 0;  // at worst they are not counted
  }
}

/// One request for all that `count` has. A file that another client has cut shows it in the answer.
Result<Void> SizeKeeper::tell(const Call& caller, const File& file, const Count& count) {
  const FileState& state = *file.state;
  if (state.size_lock.is_held && state.size_lock.is_size_known && count.end > state.stat.size)
    return set(caller, file, count.end, count.blocks);
  if (count.blocks == 0) return refresh(caller, file);
  Result<Void> added = add(caller, file, 0, count.blocks);
  if (!added && added.error() == Errno::again) added = add(caller, file, 0, count.blocks);
  if (added || added.error() != Errno::notconn) return added;
  return refresh(caller, file);
}

Result<Void> SizeKeeper::count(const Call& caller, const File& file, std::uint64_t end,
                               std::int64_t blocks, const Hold* held) {
  FileState& state = *file.state;
  if (!state.next_count) state.next_count = std::make_shared<Count>();
  const std::shared_ptr<Count> mine = state.next_count;
  mine->end = std::max(mine->end, end);
  mine->blocks += blocks;
  {
    std::lock_guard turn(state.counting);
    if (!mine->outcome) {
      state.next_count.reset();  // it is this one: only who counts it takes it away
      mine->outcome = tell(caller, file, *mine);
    }
  }
  TRY_VOID(*mine->outcome);
  if (end <= state.stat.size) return Void{};
  std::optional<Hold> own;
  if (!held) {
    TRY(own, hold(caller, file));
    held = &*own;
  }
  TRY_VOID(learn(caller, file));
  if (end <= state.stat.size) return Void{};
  return count(caller, file, end, 0, held);
}

}  // namespace ashlar::shard
