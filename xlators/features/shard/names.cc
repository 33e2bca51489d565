// Namespace fops: lookup, stat, listing, create, open, unlink and rename.
#include <algorithm>

#include "protocol/delegation.h"
#include "protocol/names/replace_condition.h"
#include "protocol/s3/locked_objects.h"
#include "xlators/features/shard/shard.h"

namespace ashlar::shard {
namespace {

/// Returns the attributes for the reply to a request that was sent at `sent`. The cache of
/// delegations does not learn of the times that this client stores in the background.
Iatt reported_stat(FileState& state, Nanos sent, Dict& reply) {
  state.size_read_at = std::max(state.size_read_at, sent);
  if (state.stores_time_after(sent)) delegation::set_uncacheable(reply);
  return state.stat;
}

}  // namespace

// --- Lookup and listing -------------------------------------------------------------------------

/// cost  1 round trip
Result<Lookup::Reply> Shard::handle(Call& call, Lookup& op) {
  request_sizes(op.xdata);
  const std::uint64_t asked = sizes_.changes();
  const Nanos sent = lane().now();
  Result<Lookup::Reply> reply = next(call, op);
  drop_own(op.xdata);
  if (!reply) return reply;
  if (reply->stat.gfid == directory_gfid) return raise(Errno::perm);  // outside the root
  TRY(const FileStatePtr state, update_state(reply->stat, reply->xdata, asked));
  drop_own(reply->xdata);
  if (!state) return reply;
  reply->stat = reported_stat(*state, sent, reply->xdata);
  // A lookup can return the content of a small file, but only that of block 0.
  const auto content = reply->xdata.get_bytes(keys::content);
  if (content && content->size() != reply->stat.size) reply->xdata.erase(keys::content);
  return reply;
}

/// cost  1 round trip
template <class F>
Result<StatReply> Shard::stat(Call& call, F& op) {
  request_sizes(op.xdata);
  const std::uint64_t asked = sizes_.changes();
  const Nanos sent = lane().now();
  Result<StatReply> reply = next(call, op);
  drop_own(op.xdata);
  if (!reply) return reply;
  TRY(const FileStatePtr state, update_state(reply->stat, reply->xdata, asked));
  drop_own(reply->xdata);
  if (state) reply->stat = reported_stat(*state, sent, reply->xdata);
  return reply;
}

Result<Stat::Reply> Shard::handle(Call& call, Stat& op) { return stat(call, op); }
Result<Fstat::Reply> Shard::handle(Call& call, Fstat& op) {
  Fstat copy{.fd = below(op.fd), .xdata = op.xdata};
  return stat(call, copy);
}

/// Whether a subdirectory mount of an earlier release has created the shard directory in `parent`.
/// Suspends; cost 1 round trip
Result<bool> Shard::holds_shard_directory(const Call& caller, const InodePtr& parent) {
  TRY(const auto found, store_.files(caller).find({.loc = Loc::of(parent, directory_name)}));
  return found && found->stat.gfid == directory_gfid;
}

/// Hides /.shard. If it was a batch's only entry, reads on, because an empty batch means the end.
template <class F>
Result<Readdir::Reply> Shard::list(Call& call, F& op) {
  if (!op.fd) return raise(Errno::badf);
  const InodePtr directory = op.fd->inode();
  const std::uint64_t start = op.offset;
  Result<Readdir::Reply> reply = next(call, op);
  while (reply) {
    const auto own = std::ranges::find(reply->entries, directory_name, &DirEntry::name);
    if (own == reply->entries.end()) break;
    if (!directory->is_root()) {
      const Result<bool> is_own = holds_shard_directory(call, directory);
      if (!is_own) reply = std::unexpected(is_own.error());
      if (!is_own || !*is_own) break;
    }
    op.offset = own->d_off;
    reply->entries.erase(own);
    if (!reply->entries.empty() || reply->at_end) break;
    reply = next(call, op);
  }
  op.offset = start;
  return reply;
}

/// cost  1 round trip, seldom 2
Result<Readdir::Reply> Shard::handle(Call& call, Readdir& op) { return list(call, op); }

/// cost  as readdir
Result<Readdirp::Reply> Shard::handle(Call& call, Readdirp& op) {
  request_sizes(op.xdata);
  const std::uint64_t asked = sizes_.changes();
  const Nanos sent = lane().now();
  Result<Readdirp::Reply> reply = list(call, op);
  drop_own(op.xdata);
  if (!reply) return reply;
  for (DirEntry& entry : reply->entries) {
    if (entry.dict.contains(block_size_key)) {
      if (const Result<FileStatePtr> state = update_state(entry.stat, entry.dict, asked);
          state && *state)
        entry.stat = reported_stat(**state, sent, entry.dict);
      else
        entry.stat = {};  // a lookup of the entry reports the error
    }
    drop_own(entry.dict);
  }
  return reply;
}

// --- New names ----------------------------------------------------------------------------------

Dict Shard::with_sizes(const Dict& xdata) const {
  // The bricks would not protect the shards of a locked object, whose gfids have no mark.
  if (locked_objects::asks_for_mark(xdata)) return xdata;
  Dict sized = xdata;
  // A brick sets the xattrs in this order, and may stop in between. A file with only the sizes is
  // an ordinary file, whereas one with only the block size would be damaged.
  sized.set_bytes(sizes_key, Sizes{}.encode());
  sized.set_bytes(block_size_key, encode_block_size(options_.block_size.bytes));
  return sized;
}

/// Wraps `fd` if the caller wants O_APPEND. The fd below lacks that flag, because a brick would
/// append to block 0.
FdPtr Shard::for_callers(FdPtr fd, std::int32_t flags) const {
  FdPtr given = flags & O_APPEND ? FdPtr(new Fd(fd->inode(), flags, fd->pid())) : fd;
  OpenFile& open = given->slots().get_or_make<OpenFile>(index());
  if (const auto* known = ledger::find_account(*fd->inode(), *this))
    open.losses_seen = known->losses();
  if (given != fd) open.below = std::move(fd);
  return given;
}

/// cost  1 round trip; 2 if the file exists
Result<Create::Reply> Shard::handle(Call& call, Create& op) {
  Create copy = op;
  copy.flags &= ~(O_APPEND | O_TRUNC);
  copy.xdata = with_sizes(op.xdata);
  const std::uint64_t asked = sizes_.changes();
  TRY(Create::Reply reply, next(call, copy));
  if (reply.stat.gfid == op.xdata.get_gfid(keys::gfid_req)) {
    TRY(const FileStatePtr state, update_state(reply.stat, copy.xdata, asked));
    if (state) state->unknown_from.reset();
    to_logical_stat(reply.stat);
    reply.fd = for_callers(std::move(reply.fd), op.flags);
    return reply;
  }
  Open open{.loc = Loc::of(inodes().intern(reply.stat)), .flags = op.flags & ~(O_CREAT | O_EXCL)};
  TRY(Open::Reply opened, handle(call, open));
  reply.fd = std::move(opened.fd);
  to_logical_stat(reply.stat);
  return reply;
}

/// cost  1 round trip
Result<Mknod::Reply> Shard::handle(Call& call, Mknod& op) {
  const std::uint32_t type = op.mode & S_IFMT;
  if (type != S_IFREG && type != 0) return pass(call, op);
  Mknod copy = op;
  copy.xdata = with_sizes(op.xdata);
  const std::uint64_t asked = sizes_.changes();
  TRY(Mknod::Reply reply, next(call, copy));
  TRY_VOID(update_state(reply.stat, copy.xdata, asked));
  to_logical_stat(reply.stat);
  return reply;
}

/// cost  1 round trip, plus that of a truncation for O_TRUNC
Result<Open::Reply> Shard::handle(Call& call, Open& op) {
  TRY(const File file, file_of(call, op.loc.inode));
  if (!file.state) return next(call, op);
  Open copy = op;
  copy.flags &= ~(O_APPEND | O_TRUNC);
  TRY(Open::Reply reply, next(call, copy));
  store_.forget_all(file.gfid());  // a new lookup finds each shard's good replicas
  if (op.flags & O_TRUNC) {
    Ftruncate empty{.fd = reply.fd};
    TRY_VOID(handle(call, empty));
  }
  // The shards can be on other bricks. The reply to the first write has the room of its own.
  if (reply.xdata.contains(quota_keys::disk_room) && file.state->stat.size >= file.block_size())
    reply.xdata.set_int(quota_keys::disk_room, 0);
  reply.fd = for_callers(std::move(reply.fd), op.flags);
  return reply;
}

// --- Removal and rename -------------------------------------------------------------------------

/// Records the marker's size. The file may still be open and grow, and the marker must then follow.
void Shard::record_removal(const Removals::Name& name) {
  if (!name.inode || !name.is_last) return;
  removals_.acknowledge(name);
  if (const FileStatePtr state = known(name.inode->gfid())) state->marker_size = name.marker_size;
}

/// The marker may be missing or too small. The other link that the client has counted may belong to
/// a rename in progress, and the file may have been opened and extended since it was examined.
void Shard::watch_unmarked(const Removals::Name& name) {
  if (!name.inode) return;
  const FileStatePtr state = known(name.inode->gfid());
  const std::uint64_t size = std::max(name.covered, state ? state->covered() : 0);
  if (last_block(size, name.block_size) > last_block(name.marker_size, name.block_size))
    removals_.watch(name.inode->gfid(), name.block_size, size);
}

Result<Removals::Name> Shard::begin_removal(const Call& call, const Loc& loc, const Dict& xdata) {
  std::shared_ptr<const Void> removal;
  const auto hold_size = [&](const InodePtr& inode) -> Result<SizeKeeper::Hold> {
    TRY(const File file, file_of(call, inode));
    removal = file.state->removal.lock();
    if (!removal) file.state->removal = removal = std::make_shared<const Void>();
    return sizes_.hold(call, file);
  };
  TRY(Removals::Name name, removals_.begin(call, loc, xdata, hold_size));
  name.removal = std::move(removal);
  return name;
}

/// Sends an unlink or rename that removes `loc`, on the condition that the name still leads to the
/// object whose removal was prepared. Otherwise a file that another client has put there meanwhile
/// would leave its shards behind.
template <class F>
Result<typename F::Reply> Shard::remove_name(Call& call, const F& op, const Loc& loc) {
  // The last attempt has no condition, because a busy name must not make the operation fail.
  constexpr int attempts_max = 64;
  constexpr Nanos upgrade_interval = std::chrono::minutes(1);
  // Nobody else knows a new name in the recycle bin.
  bool adds_condition =
      !op.xdata.contains(replace_condition::key) && !op.xdata.contains(recycle::keep_key);
  if constexpr (std::same_as<F, Rename>)
    if (lane().now() < unconditional_until_ || (op.from.inode && op.from.inode->is_dir()))
      adds_condition = false;
  for (int attempt = 1;; ++attempt) {
    if (attempt == attempts_max) adds_condition = false;
    TRY(const Removals::Name name, begin_removal(call, loc, op.xdata));
    F request = op;
    if (adds_condition) request.xdata.set_gfid(replace_condition::key, name.holder);
    Result<typename F::Reply> reply = next(call, request);
    if (reply) record_removal(name);
    watch_unmarked(name);
    removals_.end(call, name);
    if (reply || !adds_condition) return reply;
    if (replace_condition::is_refusal(reply.error())) continue;
    // A conditional rename takes neither a directory nor a brick of an earlier release.
    const bool is_unsupported = reply.error() == Errno::opnotsupp;
    if (!std::same_as<F, Rename> || !(is_unsupported || reply.error() == Errno::isdir))
      return reply;
    if (is_unsupported) unconditional_until_ = lane().now() + upgrade_interval;
    adds_condition = false;
  }
}

/// cost  2 round trips; 10 for the last name of a file that has shards
Result<Unlink::Reply> Shard::handle(Call& call, Unlink& op) {
  return remove_name(call, op, op.loc);
}

/// Moves the shard directory to the root if it is in the way, because it serves the whole volume.
/// cost  1 round trip; 2 if the directory is not empty
Result<Rmdir::Reply> Shard::handle(Call& call, Rmdir& op) {
  Rmdir copy = op;
  Result<Rmdir::Reply> reply = next(call, copy);
  if (reply || reply.error() != Errno::notempty || !op.loc.inode) return reply;
  TRY(const bool is_in_the_way, holds_shard_directory(call, op.loc.inode));
  if (!is_in_the_way) return reply;
  // A mount of this directory that runs an earlier release finds its shards only by this name, so
  // they stay while there is anything else.
  bool has_others = false;
  TRY_VOID(store_.for_each_name(
      call, op.loc.inode, [&](std::string_view entry) { has_others |= entry != directory_name; }));
  if (has_others) return reply;
  Call own = as_root(call);
  own.time_flags &= ~delegation::tracked_flag;  // this client's cache does not know of the move
  Rename move{.from = Loc::of(op.loc.inode, directory_name),
              .to = Loc::of(inodes().root(), directory_name)};
  move.from.inode = store_.directory();
  move.xdata.set_int(keys::internal_fop, 1);
  if (const Result<Rename::Reply> moved = next(own, move); !moved) {
    log_.warning(
        "cannot remove {}: it holds the volume's {}, which cannot be moved to the root: {}",
        describe(op.loc), directory_name, describe(moved.error()));
    return reply;
  }
  return next(call, op);
}

/// A file that has the new name is removed as by unlink.
/// cost  as unlink; 1 more round trip on a replicated or dispersed volume
Result<Rename::Reply> Shard::handle(Call& call, Rename& op) {
  Result<Rename::Reply> reply = remove_name(call, op, op.to);
  if (reply) to_logical_stat(reply->stat);
  return reply;
}

}  // namespace ashlar::shard
