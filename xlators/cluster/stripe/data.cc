// Fops on file data. A read or write goes in parallel to every child that holds part of its range.
#include <algorithm>

#include "protocol/encoding/zeros.h"
#include "protocol/inode_keys.h"
#include "xlators/cluster/common/whole_read.h"
#include "xlators/cluster/stripe/stripe.h"

namespace ashlar::stripe {
namespace {

std::uint64_t within(const Part& part, std::uint64_t file_size) {
  return part.start >= file_size ? 0 : std::min(part.size, file_size - part.start);
}

bool indicates_migration(std::uint32_t mode) { return (mode & S_ISVTX) && (mode & S_ISGID); }

/// The smallest quota_keys::room in the replies to successful writes; empty if none has the key.
template <class Replies>
std::optional<std::int64_t> least_room(const Replies& replies) {
  std::optional<std::int64_t> least;
  for (const auto& reply : replies)
    if (const std::optional<std::int64_t> room = reply->xdata.get_int(quota_keys::room))
      least = std::min(*room, least.value_or(*room));
  return least;
}

}  // namespace

/// Returns the file's mode after a request whose pieces reported `of_pieces`. Distribute detects a
/// migration by this mode, so it must never predate the request. The first piece is authoritative,
/// and the others follow it (change_mode). Their modes are trusted only if they indicate a
/// migration, which distribute verifies, or equal the cached mode.
/// Suspends; cost 0, or 1 round trip
Result<std::uint32_t> Stripe::mode_after(const Call& caller, const FdPtr& fd,
                                         const FileState& state,
                                         const std::vector<std::uint32_t>& of_pieces) {
  for (const std::uint32_t mode : of_pieces)
    if (indicates_migration(mode)) return mode;
  const std::uint32_t known = state.stat.mode;
  const bool is_as_known =
      std::ranges::all_of(of_pieces, [&](std::uint32_t mode) { return mode == known; });
  if (is_as_known && !(known & S_ISVTX)) return known;
  Call call = as_root(caller);
  Fstat ask{.fd = fd};
  TRY(const Fstat::Reply now, fop(call, ask));
  return now.stat.mode;
}

/// Runs `work(Call&)`, which must be safe to repeat, under the lock of appends and the guard.
/// Suspends; cost 2 round trips, and those of with_guard
template <class Work>
std::invoke_result_t<Work, Call&> Stripe::with_size_lock(Call& call, const FdPtr& fd,
                                                         const Flock& lock, Work work) {
  const auto guarded = [&](Call& locked) { return with_guard(locked, fd, work); };
  return cluster::with_probed_locks(
      lane(), call, [&] { return check_locks(call, fd); },
      [&](Call& own) { return with_file_lock(own, fd, append_purpose, guarded, lock); });
}

/// Returns a size below which a short piece is a hole. The size that the caller has `seen` may come
/// from one piece of a write whose other pieces are still on their way.
/// Suspends; cost 0, or 3 round trips if the file has changed since the last call
Result<std::uint64_t> Stripe::settled_size(Call& call, const FdPtr& fd, FileState& state,
                                           const Iatt& seen) {
  if (seen.size == state.settled.size && seen.ctime == state.settled.ctime) return seen.size;
  return with_size_lock(call, fd, {.type = Flock::read}, [&](Call& own) -> Result<std::uint64_t> {
    Fstat ask{.fd = fd};
    ask.xdata.set_int(cluster::after_lock_key, 1);
    TRY(const Fstat::Reply now, fop(own, ask));
    state.settled = now.stat;
    return now.stat.size;
  });
}

// --- open ---------------------------------------------------------------------------------------

/// The first child checks the caller's permissions.
/// cost  1 round trip
template <class F>
Result<typename F::Reply> Stripe::open(Call& call, F& op, std::int32_t flags) {
  Call own = as_root(call);
  Answers<F> answers = group_.template ask_all<F>(group_.all(), [&](std::size_t child) {
    return group_.wind(child, child == 0 ? call : own, op);
  });
  if (const ChildSet lost = failed(answers); !lost.empty())
    return std::move(*answers[lost.front()]);
  typename F::Reply reply = std::move(**answers[0]);
  reply.fd =
      group_.make_fd(op.loc.inode, flags, call.pid, cluster::take_fds(answers, others(), 0, reply));
  return reply;
}

Result<Opendir::Reply> Stripe::fop(Call& call, Opendir& op) {
  if (!op.loc.inode) return raise(Errno::inval, "the request has no inode");
  return open(call, op, O_DIRECTORY);
}

/// The children open without O_APPEND, because each would append to its own piece.
Result<Open::Reply> Stripe::fop(Call& call, Open& op) {
  TRY(const FileState* const state, state_of(call, op.loc.inode));
  if (!state) return group_.wind(0, call, op);
  Open piece = op;
  piece.flags &= ~(O_APPEND | O_TRUNC);
  TRY(Open::Reply reply, open(call, piece, piece.flags));
  reply.fd->set_flags(op.flags);
  if (op.flags & O_TRUNC) {
    Ftruncate empty{.fd = reply.fd};
    TRY_VOID(fop(call, empty));
  }
  return reply;
}

// --- read ---------------------------------------------------------------------------------------

/// Reads the extents that are not read yet. Suspends; cost 1 round trip
Result<Void> Stripe::read_extents(const Call& caller, const Read& op, const Plan& plan,
                                  std::vector<Piece>& pieces) {
  std::vector<std::size_t> wanted;
  for (std::size_t i = 0; i < pieces.size(); ++i)
    if (!pieces[i].is_read) wanted.push_back(i);
  const auto outcomes = parallel(wanted, [&](std::size_t i) -> Result<Void> {
    Call call = caller;
    Read read = op;
    read.flag &= ~static_cast<std::uint32_t>(O_APPEND);
    read.offset = plan.extents[i].offset;
    read.size = static_cast<std::uint32_t>(plan.extents[i].size);
    TRY(Read::Reply reply, cluster::read_whole(read, name(), [&](Read& part) {
          return group_.wind(plan.extents[i].child, call, std::move(part));
        }));
    pieces[i] = {.data = std::move(reply.data), .is_read = true, .mode = reply.stat.mode};
    return Void{};
  });
  for (const Result<Void>& outcome : outcomes) TRY_VOID(outcome);
  return Void{};
}

/// A short extent is a hole or the end of the file, and the file's size decides which. The extent
/// is then read again, because another client may have extended the file between the read and the
/// size query.
/// cost  1 round trip; 2 at the end of the file; in holes 3, and those of settled_size
Result<Read::Reply> Stripe::fop(Call& call, Read& op) {
  if (!op.fd) return raise(Errno::badf);
  TRY_VOID(await_last_holder(call, op.fd));
  TRY_VOID(check_locks(call, op.fd));
  TRY(FileState* const state, state_of(call, op.fd->inode()));
  if (!state) return group_.wind(0, call, op);
  if (op.offset > static_cast<std::uint64_t>(INT64_MAX) - op.size) return raise(Errno::inval);
  const std::uint64_t end = op.offset + op.size;
  const Plan requests = plan(state->layout, op.offset, op.size);
  std::vector<Piece> pieces(requests.extents.size());
  TRY_VOID(read_extents(call, op, requests, pieces));
  const auto has_gaps = [&](std::uint64_t size) {
    bool found = false;
    for (const Part& part : requests.parts)
      if (pieces[part.extent].data.size() < part.place + within(part, size))
        pieces[part.extent].is_read = false, found = true;
    return found;
  };
  std::uint64_t size = end;
  if (has_gaps(end)) {
    Fstat ask{.fd = op.fd};
    TRY(const Fstat::Reply now, fop(call, ask));
    size = now.stat.size;
    for (Piece& piece : pieces) piece.is_read = true;
    if (has_gaps(size)) {
      TRY(const std::uint64_t settled, settled_size(call, op.fd, *state, now.stat));
      size = std::min(size, settled);
      TRY_VOID(read_extents(call, op, requests, pieces));
    }
  }
  std::vector<std::uint32_t> modes;
  modes.reserve(pieces.size() + 1);
  for (const Piece& piece : pieces) modes.push_back(piece.mode);
  // The size may have come from the linkto file that a migration left behind. A read needs to
  // report only a completed migration, not one in progress.
  if (size != end) modes.push_back(state->stat.mode);
  std::erase_if(modes, indicates_migration);
  TRY(const std::uint32_t mode, mode_after(call, op.fd, *state, modes));
  Read::Reply reply{.stat = state->stat, .at_end = end > size};
  reply.stat.mode = mode;
  for (const Part& part : requests.parts) {
    const std::uint64_t wanted = within(part, size);
    const Payload data = pieces[part.extent].data.slice(part.place, wanted);
    reply.data.append(data);
    if (data.size() < wanted) reply.data.append(zero_filled(wanted - data.size()));
  }
  return reply;
}

// --- write --------------------------------------------------------------------------------------

Result<Write::Reply> Stripe::write_at(const Call& caller, const Write& op, FileState& state,
                                      std::uint64_t offset) {
  const std::uint64_t end = offset + op.data.size();
  const Plan requests = plan(state.layout, offset, op.data.size());
  ChildSet children;
  for (const Extent& extent : requests.extents) children.add(extent.child);
  if (state.writes_in_progress++ == 0) state.written = state.stat;
  const auto send = [&](std::size_t i) {
    Call call = caller;
    Write write{.fd = op.fd,
                .offset = requests.extents[i].offset,
                .flag = op.flag & ~static_cast<std::uint32_t>(O_APPEND),
                .xdata = op.xdata};
    for (const Part& part : requests.parts)
      if (part.extent == i) write.data.append(op.data.slice(part.start - offset, part.size));
    return group_.wind(requests.extents[i].child, call, std::move(write));
  };
  // A child gets its extents in order, so that its piece has no hole where data is on its way.
  std::vector<Result<Write::Reply>> answers(requests.extents.size());
  parallel(children, [&](std::size_t child) {
    for (std::size_t i = 0; i < answers.size(); ++i)
      if (requests.extents[i].child == child) answers[i] = send(i);
    return Void{};
  });
  --state.writes_in_progress;
  Iatt before = state.stat;
  before.size = std::min(before.size, state.written.size);
  before.blocks = state.stat.blocks = state.written.blocks;
  std::vector<std::uint32_t> modes;
  for (std::size_t i = 0; i < answers.size(); ++i) {
    if (!answers[i]) return std::unexpected(answers[i].error());
    if (answers[i]->written < requests.extents[i].size)
      return raise(Errno::nospc, "short write on a subvolume of the stripe; check its free space");
    modes.push_back(answers[i]->poststat.mode);
    state.stat.mtime = std::max(state.stat.mtime, answers[i]->poststat.mtime);
    state.stat.ctime = std::max(state.stat.ctime, answers[i]->poststat.ctime);
    state.stat.blocks += answers[i]->poststat.blocks - answers[i]->prestat.blocks;
  }
  state.stat.size = std::max(state.stat.size, end);
  state.written = state.stat;
  Write::Reply reply{.written = static_cast<std::uint32_t>(op.data.size()),
                     .prestat = before,
                     .poststat = state.stat};
  std::optional<std::int64_t> disk_room;
  for (const auto& answer : answers)
    disk_room = quota_keys::least_disk_room(disk_room, answer->xdata);
  if (disk_room) reply.xdata.set_int(quota_keys::disk_room, *disk_room);
  if (const std::optional<std::int64_t> room = least_room(answers)) {
    // A child's figure omits what the other children have accepted recently.
    const auto recent =
        static_cast<std::int64_t>(state.recent_writes.add(lane().now(), op.data.size()));
    reply.xdata.set_int(quota_keys::room, std::max(*room, recent) - recent);
  }
  TRY_VOID(sync_pieces_once(caller, op, state));
  TRY(reply.poststat.mode, mode_after(caller, op.fd, state, modes));
  return reply;
}

/// A synchronous write syncs only the pieces that it touches, but the file's name is on the first
/// child, and its length depends on all. Suspends; cost 1 round trip for the first such write, and
/// for the first after a truncation
Result<Void> Stripe::sync_pieces_once(const Call& caller, const Write& op, FileState& state) {
  const std::int32_t flags = op.fd->flags() | static_cast<std::int32_t>(op.flag);
  if (!(flags & (O_SYNC | O_DSYNC)) || state.are_pieces_synced) return Void{};
  Call call = caller;
  const Answers<Fsync> answers = group_.wind_all(group_.all(), call, Fsync{.fd = op.fd});
  if (const ChildSet lost = failed(answers); !lost.empty())
    return std::unexpected(answers[lost.front()]->error());
  state.are_pieces_synced = true;
  return Void{};
}

/// Appends under a lock, so that no other client appends at the same offset. Suspends
Result<Write::Reply> Stripe::append(const Call& caller, const Write& op, FileState& state) {
  bool has_begun = false;
  const auto write_at_end = [&](Call& guarded) -> Result<Write::Reply> {
    Call call = as_root(guarded);
    Fstat ask{.fd = op.fd};
    ask.xdata.set_int(cluster::after_lock_key, 1);
    TRY(const Fstat::Reply now, fop(call, ask));
    has_begun = true;
    TRY(Write::Reply reply, write_at(guarded, op, state, now.stat.size));
    // Distribute derives the offset of the append from these sizes.
    reply.prestat.size = now.stat.size;
    reply.poststat.size = now.stat.size + reply.written;
    return reply;
  };
  Result<Write::Reply> reply = with_file_lock(caller, op.fd, append_purpose, [&](Call& locked) {
    return with_guard(locked, op.fd, write_at_end);
  });
  return append_keys::with_verdict(op, std::move(reply), has_begun);
}

/// cost  1 round trip; 3 over several chunks; 4 to append; 2 more beyond the first chunk if the fd
///       has POSIX locks
Result<Write::Reply> Stripe::fop(Call& call, Write& op) {
  if (!op.fd) return raise(Errno::badf);
  // A replicate above would otherwise learn from the bricks that it may send lists of ranges.
  op.xdata.erase(keys::write_is_append);
  TRY(FileState* const state, state_of(call, op.fd->inode()));
  if (!state) return group_.wind(0, call, op);
  if (op.fd->flags() & O_APPEND) return append(call, op, *state);
  if (op.offset > static_cast<std::uint64_t>(INT64_MAX) - op.data.size()) return raise(Errno::fbig);
  const std::uint64_t end = op.offset + op.data.size(), chunk = state->layout.chunk_size;
  const auto write = [&](Call& own) { return write_at(own, op, *state, op.offset); };
  // The first chunk is on the child that has the POSIX locks, and is written through their fd.
  if (end <= chunk) return write(call);
  if (op.offset % chunk + op.data.size() <= chunk) return unless_lock_lost(call, op.fd, write);
  // Any such write may extend the file, because another client may have truncated it.
  const Flock range{.type = Flock::write,
                    .start = static_cast<std::int64_t>(op.offset),
                    .len = static_cast<std::int64_t>(op.data.size())};
  return with_size_lock(call, op.fd, range, write);
}

// --- Size and allocation ------------------------------------------------------------------------

/// A file that shrinks may come to end in a hole, or in unsynced data. The piece of its new last
/// byte is therefore truncated and synced first, so that no failure leaves the file shorter than
/// was asked. Suspends; cost 1 round trip to size 0, else 2, or 4 if several pieces may shrink
template <class F>
Result<Answers<F>> Stripe::truncate_pieces(Call& call, const F& op, const FdPtr& fd,
                                           FileState& state) {
  const auto truncate = [&](std::size_t child) {
    F piece = op;
    piece.offset = state.layout.piece_size(child, op.offset);
    return group_.wind(child, call, std::move(piece));
  };
  if (op.offset == 0) return group_.template ask_all<F>(group_.all(), truncate);
  Call own = as_root(call);
  Fstat ask{.fd = fd};
  TRY(const Fstat::Reply now, fop(own, ask));
  const std::uint64_t chunk = state.layout.chunk_size;
  const std::uint64_t end_of_chunk = (op.offset + chunk - 1) / chunk * chunk;
  if (now.stat.size <= end_of_chunk) return group_.template ask_all<F>(group_.all(), truncate);
  const std::size_t last = state.layout.child_of(op.offset - 1);
  TRY(PrePostReply first, truncate(last));
  if (const auto synced = group_.wind(last, own, Fsync{.fd = fd}); !synced) {
    // The bricks report the error only once, so the next fsync must repeat it.
    if (cluster::is_disk_error(synced.error().code))
      group_.account(*fd->inode()).owe_to_next_sync(synced.error());
    return std::unexpected(synced.error());
  }
  Answers<F> answers = group_.template ask_all<F>(group_.all() - ChildSet::of(last), truncate);
  answers[last].emplace(std::move(first));
  return answers;
}

/// cost  that of truncate_pieces()
template <class F>
Result<PrePostReply> Stripe::truncate_file(Call& call, F& op, const InodePtr& inode) {
  TRY(FileState* const state, state_of(call, inode));
  if (!state) return group_.wind(0, call, op);
  if (op.offset > static_cast<std::uint64_t>(INT64_MAX)) return raise(Errno::inval);
  FdPtr fd = Fd::anonymous(inode, O_RDWR);
  if constexpr (FdFop<F>) fd = op.fd;
  Result<Answers<F>> sent = truncate_pieces(call, op, fd, *state);
  state->are_pieces_synced = false;
  TRY(const Answers<F> answers, std::move(sent));
  if (const ChildSet lost = failed(answers); !lost.empty())
    return std::unexpected(answers[lost.front()]->error());
  std::vector<const Iatt*> before, after;
  for (const auto& answer : answers) {
    before.push_back(&(*answer)->prestat);
    after.push_back(&(*answer)->poststat);
  }
  state->stat = merge(state->layout, after);
  PrePostReply reply{.prestat = merge(state->layout, before), .poststat = state->stat};
  std::vector<std::uint32_t> modes;
  modes.reserve(after.size());
  for (const Iatt* piece : after) modes.push_back(piece->mode);
  TRY(reply.poststat.mode, mode_after(call, fd, *state, modes));
  return reply;
}

/// An append that has read the size must write before the truncation, or it would leave a hole.
/// Suspends; cost 2 round trips more than truncate_file()
template <class F>
Result<PrePostReply> Stripe::truncate_locked(Call& call, F& op, const FdPtr& fd) {
  const auto truncate = [&](Call& own) { return truncate_file(own, op, fd->inode()); };
  return with_size_lock(call, fd, {.type = Flock::write}, truncate);
}

Result<Truncate::Reply> Stripe::fop(Call& call, Truncate& op) {
  TRY(const FileState* const state, state_of(call, op.loc.inode));
  if (!state) return group_.wind(0, call, op);
  return truncate_locked(call, op, Fd::anonymous(op.loc.inode, O_RDWR));
}
Result<Ftruncate::Reply> Stripe::fop(Call& call, Ftruncate& op) {
  if (!op.fd) return raise(Errno::badf);
  return truncate_locked(call, op, op.fd);
}

/// Sends one request to each child of a coalesced file, and otherwise one for each chunk. A
/// discard needs only one in any case, because a piece has holes between its chunks.
/// cost  1 round trip, and 1 for the attributes
template <class F>
Result<PrePostReply> Stripe::change_range(Call& call, F& op) {
  TRY(FileState* const state, state_of(call, op.fd->inode()));
  if (!state) return group_.wind(0, call, op);
  if (op.size == 0) return raise(Errno::inval);
  if (op.offset >
      static_cast<std::uint64_t>(INT64_MAX) - std::min<std::uint64_t>(op.size, INT64_MAX))
    return raise(Errno::fbig);
  Fstat ask{.fd = op.fd};
  TRY(const Fstat::Reply before, fop(call, ask));
  const Layout layout = state->layout;
  const std::uint64_t end = op.offset + op.size;
  const bool is_contiguous = layout.coalesces || std::same_as<F, Discard>;
  const auto outcomes = parallel(group_.all(), [&](std::size_t child) -> Result<Void> {
    for (std::uint64_t at = layout.next_on(child, op.offset); at < end;) {
      const std::uint64_t stop =
          is_contiguous ? end : std::min(end, (at / layout.chunk_size + 1) * layout.chunk_size);
      Call own = call;
      F piece = op;
      piece.offset = layout.offset_in_piece(at);
      piece.size = layout.piece_size(child, stop) - piece.offset;
      at = layout.next_on(child, stop);
      TRY_VOID(group_.wind(child, own, std::move(piece)));
    }
    return Void{};
  });
  for (const Result<Void>& outcome : outcomes) TRY_VOID(outcome);
  TRY(const Fstat::Reply after, fop(call, ask));
  return PrePostReply{.prestat = before.stat, .poststat = after.stat};
}

Result<Fallocate::Reply> Stripe::fop(Call& call, Fallocate& op) {
  return unless_lock_lost(call, op.fd, [&](Call& own) { return change_range(own, op); });
}
Result<Discard::Reply> Stripe::fop(Call& call, Discard& op) {
  return unless_lock_lost(call, op.fd, [&](Call& own) { return change_range(own, op); });
}
Result<Zerofill::Reply> Stripe::fop(Call& call, Zerofill& op) {
  return unless_lock_lost(call, op.fd, [&](Call& own) { return change_range(own, op); });
}

/// errors  xdev, always: the caller has to copy the data itself
Result<CopyFileRange::Reply> Stripe::fop(Call&, CopyFileRange&) { return raise(Errno::xdev); }

/// Not supported: no brick has a checksum with which the result could be compared.
Result<Rchecksum::Reply> Stripe::fop(Call&, Rchecksum&) {
  return raise(Errno::opnotsupp, "a striped file has no checksum of its own");
}

}  // namespace ashlar::stripe
