// TODO
#include "xlators/cluster/distribute/migration/client.h"

#include <fcntl.h>

#include <algorithm>

#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/migration/client_fops.h"
#include "xlators/cluster/distribute/migration/steps.h"
#include "xlators/cluster/distribute/namespace/lock_set.h"
#include "xlators/cluster/distribute/namespace/lookup.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {

/// cost  1 round trip
Result<Open::Reply> MigrationClient::fop(Call& call, Open& op) {
  if (!op.loc.inode) return raise(Errno::inval);
  for (int attempt = 1;; ++attempt) {
    TRY(const Child child, lookup_.cached_of(call, op.loc.inode));
    Open copy = op;
    // A file that moves must be cut at both places, which an open does not tell of.
    copy.flags &= ~O_TRUNC;
    Result<Open::Reply> reply = at(child, call, copy);
    if (!reply && is_absent(reply.error().code) && attempt < retry_limits::open) {
      TRY(const bool has_moved, is_elsewhere(call, op.loc.inode, child, true));
      if (has_moved) continue;
    }
    if (!reply && reply.error() == Errno::acces && attempt < retry_limits::open) {
      TRY(const bool is_suspect, is_suspect_refusal(call, op.loc.inode, child));
      if (is_suspect) {
        TRY_VOID(is_elsewhere(call, op.loc.inode, child));
        continue;
      }
    }
    if (!reply) return reply;
    record_first_fd(reply->fd, child);
    if (op.flags & O_TRUNC) {
      Ftruncate cut{.fd = reply->fd};
      TRY_VOID(on_file(call, cut));
    }
    return reply;
  }
}

/// Of every place that the file is open on: each may hold locks. cost  1 round trip
Result<Void> MigrationClient::flush_other_fds(Call& call, const FdPtr& fd) {
  const FdState* state = fd->slots().get<FdState>(index());
  if (!state || fd->inode()->is_dir()) return Void{};
  const std::vector<FdPtr> others = state->others;
  for (Child child = 0; child < others.size(); ++child) {
    if (!others[child]) continue;
    Flush copy{.fd = others[child]};
    TRY_VOID(at(child, call, copy));
  }
  return Void{};
}

/// Within one subvolume. errors  xdev: elsewhere, or a file that moves; the caller copies itself
/// cost  1 round trip
Result<CopyFileRange::Reply> MigrationClient::fop(Call& call, CopyFileRange& op) {
  if (!op.from || !op.to) return raise(Errno::badf);
  TRY(const Child child, lookup_.cached_of(call, op.from->inode()));
  TRY(const Child target, lookup_.cached_of(call, op.to->inode()));
  if (child != target) return raise(Errno::xdev);
  CopyFileRange copy = op;
  TRY(copy.from, fd_on(child, call, op.from));
  TRY(copy.to, fd_on(child, call, op.to));
  TRY(CopyFileRange::Reply reply, at(child, call, copy));
  const bool has_moved =
      phase_of(reply.stat) == Phase::linkto || phase_of(reply.poststat) == Phase::linkto;
  if (has_moved || phase_of(reply.poststat) == Phase::migrating) return raise(Errno::xdev);
  hide_migration(reply.stat);
  return reply;
}

/// The fd for requests to this subvolume: opened there when it is not. Suspends then; cost 1 round
/// trip
Result<FdPtr> MigrationClient::fd_on(Child child, Call& call, const FdPtr& fd) {
  if (fd->is_anonymous()) return fd;
  FdState& state = fd->slots().get_or_make<FdState>(index());
  if (!state.first || (*state.first == child && !state.is_first_old)) return fd;
  state.others.resize(all_.size());
  if (state.others[child]) return state.others[child];
  // The file is open; that its owner might not open it again does not matter.
  Call own = as_root(call);
  Open open{.loc = Loc::of(fd->inode()), .flags = fd->flags() & ~(O_CREAT | O_EXCL | O_TRUNC)};
  TRY(const Open::Reply opened, at(child, own, open));
  if (!state.others[child]) state.others[child] = opened.fd;
  return state.others[child];
}

/// What is open there is the file no more: it was moved away, and came back as another one, by the same gfid. True: it was
/// so, and the next request opens that. Suspends; cost 1 round trip
bool MigrationClient::drop_old_fd(Call& call, const FdPtr& fd, Child child) {
  if (!fd || fd->is_anonymous()) return false;
  const Result<MigrationState> seen = steps_.read_state(call, fd->inode(), child);
  if (!seen || seen->phase == Phase::linkto) return false;
  FdState& state = fd->slots().get_or_make<FdState>(index());
  if (!state.first) return false;
  state.others.resize(all_.size());
  state.others[child] = {};
  state.is_first_old |= *state.first == child;
  return true;
}

void MigrationClient::record_first_fd(const FdPtr& fd, Child child) {
  if (fd && !fd->is_anonymous()) fd->slots().get_or_make<FdState>(index()).first = child;
}

/// The subvolume has it no more, or a linkto file. Suspends; cost 1 round trip
Result<bool> MigrationClient::has_left(Call& call, const InodePtr& inode, Child child) {
  const Result<MigrationState> seen = steps_.read_state(call, inode, child);
  return seen ? seen->phase == Phase::linkto : is_gone(seen.error());
}

/// A linkto file gives nobody a right, and a target gets its ACLs last. True: the refusal may have come from one of these, and the
/// request is to be made again. Suspends; cost 1 round trip, more at the end of a move
Result<bool> MigrationClient::is_suspect_refusal(Call& call, const InodePtr& inode, Child child) {
  const Result<MigrationState> seen = steps_.read_state(call, inode, child);
  if (!seen) return is_gone(seen.error());
  if (!seen->peer) return false;
  if (!seen->is_complete_target()) return seen->phase != Phase::normal;
  TRY_VOID(steps_.await_switch(call, inode, child, *seen->peer));
  return true;
}

/// Has the file moved from there? Its new place is known then. A file that is nowhere has not. One that `was_missing` may have
/// moved away and back again.
/// errors  those of subvolumes that may have it: what the old place answered is worth nothing. Suspends; cost 1 round trip
Result<bool> MigrationClient::is_elsewhere(Call& call, const InodePtr& inode, Child child,
                                           bool was_missing) {
  const Result<Child> now = lookup_.relocate(call, inode);
  if (!now && !is_absent(now.error().code)) return std::unexpected(now.error());
  return now && (was_missing || *now != child);
}

/// A new owner takes set-group-id from a program, also where that was one of the two bits of a move. The move is broken off
/// then, and the other bit must go, too. Suspends; cost 0, or 3 round trips and more
Result<Void> MigrationClient::drop_lone_bit(Call& call, const InodePtr& inode, Child child,
                                            PrePostReply& changed) {
  if (phase_of(changed.prestat) != Phase::migrating ||
      (changed.poststat.mode & migration_bits) != S_ISVTX)
    return Void{};
  const Result<MigrationState> seen = steps_.read_state(call, inode, child);
  const bool is_own = seen && seen->is_ashlar_migration() && (seen->mode & S_ISVTX);
  if (is_own) return Void{};
  changed.poststat.mode &= ~std::uint32_t{S_ISVTX};
  Call own = as_root(call);
  Setattr op{.loc = Loc::of(inode), .stbuf = changed.poststat, .valid = setattr_valid::mode};
  const Result<Setattr::Reply> done = on_file(own, op);
  if (!done && !is_absent(done.error().code)) return std::unexpected(done.error());
  return Void{};
}

/// The file has come to this subvolume with the sums that `added` gave at the one before: it must not be added again.
/// errors  those of the subvolume: nobody knows. Suspends; cost 1 round trip
Result<bool> MigrationClient::has_counters(Call& call, const InodePtr& inode, Child child,
                                           const Dict& added, const Dict& sums) {
  Call own = as_root(call);
  Lookup look{.loc = Loc::of(inode)};
  for (const auto& [key, value] : added) look.xdata.set_int(key, 256);
  const Result<Lookup::Reply> now = at(child, own, look);
  if (!now && !is_absent(now.error().code)) return std::unexpected(now.error());
  return now && std::ranges::all_of(added, [&](const Dict::Entry& counter) {
           const auto sum = sums.get_bytes(counter.first.text());
           return sum && sum == now->xdata.get_bytes(counter.first.text());
         });
}

/// What a brick put at the end of a file must not come twice. An append is to be made again, now at `child`: it goes to
/// the bytes that it had where the file was. True: it is there already, as the file has come back. Does not suspend
bool MigrationClient::place_append(Write& op, Child child,
                                   const std::vector<AppendRecord>& appends) {
  if (appends.empty()) return false;
  if (std::ranges::find(appends, child, &AppendRecord::child) != appends.end()) return true;
  if (!appends.back().was_file) return false;
  const Extent& extent = appends.back().extent;
  op.flag |= static_cast<std::uint32_t>(op.fd->flags() & O_SYNC);
  op.fd = Fd::anonymous(op.fd->inode(), O_RDWR);
  op.offset = extent.offset + extent.size - op.data.size();
  return false;
}

/// The last append met the mode of a linkto file. True: its mover has taken that back, and what `fd` has open is the file, with
/// the append in it. errors  the subvolume's: nobody knows, and it must not be made again. Suspends; cost 0, or 1 round trip
Result<bool> MigrationClient::is_append_kept(Call& call, const FdPtr& fd,
                                             const std::vector<AppendRecord>& appends) {
  if (appends.empty()) return false;
  const AppendRecord& last = appends.back();
  Call own = as_root(call);
  Fstat look{.fd = fd};
  const Result<Fstat::Reply> now = at(last.child, own, look);
  if (!now && !is_absent(now.error().code) && now.error() != Errno::badfd)
    return std::unexpected(now.error());
  return now && phase_of(now->stat) != Phase::linkto &&
         now->stat.size >= last.extent.offset + last.extent.size;
}

/// The target cannot follow: the source goes on alone. Whoever moves the file sees that it does,
/// and gives up. errors  the source's: the target may yet take its place, without the change. Suspends; cost 2 round trips
Result<Void> MigrationClient::cancel_migration(Call& call, const InodePtr& inode, Child source,
                                               const MigrationState& seen, const Error& why) {
  const std::uint32_t bits = seen.mode & migration_bits;
  log_.warning("<gfid:{}>: its move to another subvolume is broken off: {}", inode->gfid().text(),
               describe(why));
  TRY_VOID(steps_.exchange_mode(call, inode, source, seen.stat.mode,
                                [&](std::uint32_t now) { return (now & ~migration_bits) | bits; }));
  return durability_.sync_file(call, inode, source);
}

/// A lock on a range is where the file is, so it is looked at again once the lock is there: one
/// that was given by a place that the file has left is worth nothing, and the file does not leave a
/// place where a lock is held. A refusal may come from who moves the file: it is believed when the
/// file does not move. cost  2 round trips; 1 to unlock
Result<Lk::Reply> MigrationClient::lock_range(Call& call, Lk& op) {
  const InodePtr inode = op.fd->inode();
  const bool only_gives_up = op.flock.type == Flock::unlock;
  for (int attempt = 1;; ++attempt) {
    TRY(const Child child, lookup_.cached_of(call, inode));
    Lk copy = op;
    Result<Lk::Reply> reply = send_to(child, call, copy);
    const bool is_gone = !reply && is_absent(reply.error().code);
    const bool is_refused = !reply ? !is_gone : op.cmd == LockCmd::getlk;
    if (attempt == retry_limits::file_fop || (only_gives_up && reply)) return reply;
    if (!is_gone) {
      Fstat look{.fd = op.fd};
      const Result<Fstat::Reply> now = send_to(child, call, look);
      // A leaf that was cut off when the file moved calls the fd bad.
      if (!now && !is_absent(now.error().code) && now.error() != Errno::badfd) return reply;
      if (now && phase_of(now->stat) != Phase::linkto) {
        if (!is_refused || phase_of(now->stat) != Phase::migrating) return reply;
        LockSet wait(context_, call);
        if (Result<Void> locked =
                wait.lock_inode(child, inode, dht_keys::copy_domain, Flock::write);
            !locked && !is_absent(locked.error().code))
          return reply;
        continue;
      }
    }
    TRY(const bool has_moved, is_elsewhere(call, inode, child, is_gone));
    if (!has_moved) return reply;
  }
}

/// GlusterFS moves the file just now: the new name must be there when it has moved.
Result<Void> MigrationClient::link_at_target(Call& call, const Link& op, Child source) {
  TRY(const MigrationState state, steps_.read_state(call, op.from.inode, source));
  // Ashlar's rebalance sees the new name, and leaves the file where it is.
  if (state.phase != Phase::migrating || !state.peer || state.is_ashlar_migration()) return Void{};
  Link copy = op;
  copy.xdata.set_text(keys::internal_fop, "yes");
  copy.xdata.set_text(dht_keys::force_replace, "yes");
  if (Result<Link::Reply> linked = at(*state.peer, call, copy);
      !linked && linked.error() != Errno::exist)
    return std::unexpected(linked.error());
  return Void{};
}

}  // namespace ashlar::distribute
