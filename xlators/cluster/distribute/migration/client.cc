// The fops of MigrationClient that need their own code, and its checks for a migrated file.
#include "xlators/cluster/distribute/migration/client.h"

#include <fcntl.h>

#include <algorithm>

#include "core/runtime/reached.h"
#include "protocol/cluster/migration.h"
#include "protocol/lock_keys.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/migration/client_fops.h"
#include "xlators/cluster/distribute/migration/open_files.h"
#include "xlators/cluster/distribute/migration/steps.h"
#include "xlators/cluster/distribute/namespace/lock_set.h"
#include "xlators/cluster/distribute/namespace/lookup.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {

Result<Open::Reply> MigrationClient::fop(Call& call, Open& op) {
  if (!op.loc.inode) return raise(Errno::inval);
  // One brick of a set can report a migration before another has answered the open.
  const std::shared_ptr<OpenFile> opening = open_files_.track(op.loc.inode);
  for (int attempt = 1;; ++attempt) {
    TRY(const Child child, lookup_.cached_of(call, op.loc.inode));
    Open copy = op;
    // A migrating file must be truncated on both ends, and the reply to an open has no mode.
    copy.flags &= ~O_TRUNC;
    const std::uint64_t reports = opening->reports;
    Result<Open::Reply> reply = at(child, call, copy);
    const bool may_be_retired =
        reply && (reply->xdata.erase(retired_source::key) || opening->reports != reports);
    if (may_be_retired && attempt < retry_limits::open) {
      TRY(const bool has_moved, is_elsewhere(call, op.loc.inode, child));
      if (has_moved) continue;
      TRY_VOID(check_not_retired(call, reply->fd, child));
    }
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

Result<Void> MigrationClient::flush_other_fds(Call& call, const FdPtr& fd) {
  const FdState* state = fd->slots().get<FdState>(index());
  if (!state || fd->inode()->is_dir()) return Void{};
  const std::vector<FdPtr> others = state->others;
  for (Child child = 0; child < others.size(); ++child) {
    if (!others[child]) continue;
    Flush copy{.fd = others[child]};
    const Result<Flush::Reply> flushed = at(child, call, copy);
    if (flushed) continue;
    // A subvolume that has lost the descriptor has none of its locks. The flush that follows on the
    // file's present subvolume reports whether that matters.
    const bool has_left = state_of(*fd->inode()).cached != child;
    if (flushed.error() != Errno::badfd && !(flushed.error() == Errno::notconn && has_left))
      return std::unexpected(flushed.error());
  }
  return Void{};
}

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

/// The fd for requests to this subvolume. Opens the file there if necessary. Suspends then; cost 1
/// round trip
Result<FdPtr> MigrationClient::fd_on(Child child, Call& call, const FdPtr& fd) {
  if (fd->is_anonymous()) return fd;
  FdState& state = fd->slots().get_or_make<FdState>(index());
  if (!state.first || (*state.first == child && !state.is_first_old)) return fd;
  state.others.resize(all_.size());
  if (state.others[child]) return state.others[child];
  // The file may have migrated only because the fd had lost its locks with a connection.
  if (state.has_locks && state.locked_on != child) {
    const FdPtr& other = state.others[state.locked_on];
    Lk probe = lock_probe(other ? other : fd);
    if (const Result<Lk::Reply> held = at(state.locked_on, call, probe); !held)
      return raise(held.error() == Errno::notconn ? Errno::notconn : Errno::badfd,
                   "the file has migrated, and the descriptor's POSIX locks may be lost");
  }
  // The file is already open, so it does not matter whether the caller could open it again.
  Call own = as_root(call);
  Open open{.loc = Loc::of(fd->inode()), .flags = fd->flags() & ~(O_CREAT | O_EXCL | O_TRUNC)};
  TRY(const Open::Reply opened, at(child, own, open));
  if (!state.others[child]) state.others[child] = opened.fd;
  open_files_.add(*fd, child);
  return state.others[child];
}

/// Handles a file that migrated off `child` and came back as a new inode with the same gfid, while
/// the fd still refers to the old one. Returns true if the next request opens the file again.
/// Suspends; cost 1 round trip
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
  if (!fd || fd->is_anonymous()) return;
  fd->slots().get_or_make<FdState>(index()).first = child;
  open_files_.add(*fd, child);
}

void MigrationClient::record_write(Inode& file, Child child) {
  unsynced_.record<Write>(file, child, lane().now());
}

Result<bool> MigrationClient::has_left(Call& call, const InodePtr& inode, Child child) {
  const Result<MigrationState> seen = steps_.read_state(call, inode, child);
  return seen ? seen->phase == Phase::linkto : proves_absence(seen.error());
}

Result<bool> MigrationClient::is_suspect_refusal(Call& call, const InodePtr& inode, Child child) {
  const Result<MigrationState> seen = steps_.read_state(call, inode, child);
  if (!seen) return proves_absence(seen.error());
  if (!seen->peer) return false;
  if (!seen->is_complete_target()) return seen->phase != Phase::normal;
  TRY_VOID(steps_.await_switch(call, inode, child, *seen->peer));
  return true;
}

/// Whether the file has migrated off `child`; its new location is then cached. False for a removed
/// file, unless it is still open. A file that `was_missing` may have left and come back, which
/// counts as true.
/// errors  those of subvolumes that may have the file; the reply of the old one is then useless
/// Suspends; cost 1 round trip, more for a removed file
Result<bool> MigrationClient::is_elsewhere(Call& call, const InodePtr& inode, Child child,
                                           bool was_missing) {
  const Result<Child> now = lookup_.relocate(call, inode);
  if (!now && !is_absent(now.error().code)) return std::unexpected(now.error());
  if (now) return was_missing || *now != child;
  if (!open_files_.contains(inode->gfid())) return false;
  Call own = as_root(call);
  Lookup deleted{.loc = Loc::of(inode)};
  deleted.xdata.set_int(keys::unlinked_lookup, 1);
  TRY(const auto found, unless_gone(lookup_.discover(own, deleted)));
  return found && state_of(*inode).cached != child;
}

/// A reply through `fd`, the descriptor for `child`, suggests a migration, but no other subvolume
/// has the file. A retired source must not stand in for it, because it lacks all later changes.
/// was_file  the source answered before it was retired, so a deletion since then is no error
/// errors  stale: it is such a source · those of the subvolume. Suspends; cost 1 or 3 round trips
Result<Void> MigrationClient::check_not_retired(Call& call, const FdPtr& fd, Child child,
                                                bool was_file) {
  Call own = as_root(call);
  Fstat look{.fd = fd};
  TRY(const Fstat::Reply now, at(child, own, look));
  if (phase_of(now.stat) != Phase::linkto) return Void{};
  Dict xattrs;
  for (const std::string& key : {xattrs_.linkto, xattrs_.move}) {
    Fgetxattr get{.fd = fd, .name_ = key};
    const Result<Fgetxattr::Reply> read = at(child, own, get);
    if (!read && read.error() != Errno::nodata) return std::unexpected(read.error());
    if (read)
      for (const auto& [name, value] : read->dict) xattrs.set(name, value);
  }
  // A source that was deleted just before the commit point keeps its role, and is still the file.
  const MigrationState state = migration_state(now.stat, xattrs);
  const bool is_retired = state.is_linkto() && state.role != MigrationState::Role::source;
  if (state.is_linkto() && !state.peer && (is_retired || now.stat.nlink > 0)) {
    log_.warning(
        "<gfid:{}> has migrated to a subvolume that this client's volfile lacks; the request fails "
        "with ESTALE",
        fd->gfid().text());
    return raise(Errno::stale, "the file has migrated to a subvolume that the volfile lacks");
  }
  if (!is_retired || was_file) return Void{};
  log_.warning(
      "<gfid:{}> has migrated, and was deleted before this client could open it again; "
      "its descriptors fail with ESTALE",
      fd->gfid().text());
  return raise(Errno::stale, "the file has migrated, and was then deleted");
}

/// A chown clears set-group-id on an executable, even if that bit was part of S+T. This cancels the
/// migration, so the sticky bit must be cleared too.
/// Suspends; cost 0, or 3 round trips and more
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
  TRY_VOID(unless_gone(on_file(own, op)));
  return Void{};
}

/// Returns no bytes if `child` lacks the file. Suspends; cost 1 round trip
Result<std::string> MigrationClient::read_back(Call& call, const InodePtr& inode, Child child,
                                               const Extent& extent) {
  TRY(const auto bytes,
      unless_gone(steps_.read_block(call, Fd::anonymous(inode, O_RDONLY), child, extent.offset,
                                    static_cast<std::uint32_t>(extent.size))));
  return bytes ? bytes->to_string() : std::string();
}

/// Whether a request may be sent to `child` without the copy lock. The pieces of a striped file
/// change their modes one after another, and so would not all refuse it.
/// Suspends; cost 1 round trip each minute, because a brick of GlusterFS can return to its set
bool MigrationClient::refuses_if_migrating(Call& call, Child child) {
  if (xlator().children()[child]->type() == "cluster/stripe") return false;
  if (const Support& known = refusing_[child]; lane().now() < known.valid_until)
    return known.is_given;
  Call own = as_root(call);
  Ipc ask{.op = linkto_writes::support_ipc};
  const Result<Ipc::Reply> answer = at(child, own, ask);
  if (answer || answer.error() != Errno::notconn)
    refusing_[child] = {answer.has_value(), lane().now() + std::chrono::minutes(1)};
  return answer.has_value();
}

/// Takes the copy lock on `child`. Returns nothing if the caller must look for the file again.
/// Suspends; cost 2 round trips, and the wait for the migrator
Result<std::optional<PinnedFile>> MigrationClient::pin(Call& call, const InodePtr& inode,
                                                       Child child) {
  PinnedFile file{.lock = LockSet(context_, call), .locked_at = lane().now()};
  const Result<Void> locked =
      file.lock->lock_inode(child, inode, dht_keys::copy_domain, Flock::write);
  // The wait can be long, and the connection may be replaced meanwhile.
  if (!locked && locked.error() == Errno::notconn && is_up_[child]) return std::nullopt;
  TRY_VOID(unless_gone(locked));
  TRY(const auto seen, unless_gone(steps_.read_state(call, inode, child)));
  const bool is_unknown_source = seen && seen->is_active_source() && !seen->peer;
  const bool is_target = seen && seen->is_complete_target() && seen->peer;
  if (locked && seen && !seen->linkto_target() && !is_unknown_source && !is_target) {
    file.is_source = seen->is_active_source();
    return file;
  }
  file.lock.reset();
  if (is_unknown_source) TRY_VOID(cancel_if_target_unknown(call, inode, child));
  if (is_target) TRY_VOID(steps_.await_switch(call, inode, child, *seen->peer));
  TRY(const bool exists, is_elsewhere(call, inode, child, true));
  if (exists) return std::nullopt;
  return PinnedFile{};
}

/// Clears S+T on the source because the target cannot follow. The migrator notices and gives up.
/// errors  those of the source: the target may still replace it, without the change. Suspends; cost
///         2 round trips
Result<Void> MigrationClient::cancel_migration(Call& call, const InodePtr& inode, Child source,
                                               const MigrationState& seen, const Error& why) {
  const std::uint32_t bits = seen.mode & migration_bits;
  log_.warning("<gfid:{}>: cancelling its migration, because the target cannot be updated: {}",
               inode->gfid().text(), describe(why));
  TRY_VOID(steps_.exchange_mode(call, inode, source, seen.stat.mode,
                                [&](std::uint32_t now) { return (now & ~migration_bits) | bits; }));
  reached("migration: a client cancels a migration");
  return durability_.sync_file(call, inode, source);
}

/// A graph cannot bring a change to a target that it lacks, so the source must remain the file.
/// errors  as cancel_migration. Suspends; cost 2 to 5 round trips
Result<Propagation> MigrationClient::cancel_if_target_unknown(Call& call, const InodePtr& inode,
                                                              Child source) {
  LockSet lock(context_, call);
  TRY_VOID(unless_gone(lock.lock_inode(source, inode, dht_keys::copy_domain, Flock::write)));
  TRY(const auto seen, unless_gone(steps_.read_state(call, inode, source)));
  if (!seen || seen->phase == Phase::linkto) return Propagation::moved;
  Call guarded = lock.guard(call);
  if (seen->is_active_source() && !seen->peer)
    TRY_VOID(cancel_migration(guarded, inode, source, *seen,
                              Error(Errno::stale, name(), "this client's volfile lacks it")));
  return Propagation::done;
}

Result<Void> MigrationClient::confirm_on_single(Call& call, const FdPtr& fd, Phase shown,
                                                bool is_change) {
  if (shown == Phase::migrating) {
    if (!is_change) return Void{};
    TRY(const Propagation outcome, cancel_if_target_unknown(call, fd->inode(), 0));
    if (outcome == Propagation::done) return Void{};
  }
  return check_not_retired(call, fd, 0);
}

bool MigrationClient::is_lock_lost(const FdPtr& fd, const Error& error) const {
  const FdState* state = fd->slots().get<FdState>(index());
  return error == Errno::badfd && state && state->has_locks;
}

Result<Lk::Reply> MigrationClient::lock_range(Call& call, Lk& op) {
  const FdPtr fd = op.fd;
  TRY(Lk::Reply reply, lock_where_file_is(call, op));
  if (FdState* state = fd->slots().get<FdState>(index())) track_locks(state->has_locks, op, reply);
  return reply;
}

/// A POSIX lock. A file with such a lock does not migrate, but a lock granted by a subvolume that
/// the file has left is worthless, so the location is checked after the lock is granted. The
/// migrator's own lock can cause a refusal, so a refusal is final only if the file is not
/// migrating.
/// cost  1 round trip if the bricks make that check, otherwise 2; 1 to unlock
Result<Lk::Reply> MigrationClient::lock_where_file_is(Call& call, Lk& op) {
  const InodePtr inode = op.fd->inode();
  const bool only_gives_up = op.flock.type == Flock::unlock;
  for (int attempt = 1; attempt <= retry_limits::file_fop; ++attempt) {
    TRY(const Child child, lookup_.cached_of(call, inode));
    Lk copy = op;
    Result<Lk::Reply> reply = send_to(child, call, copy);
    if (FdState* state = op.fd->slots().get<FdState>(index()); state && reply)
      state->locked_on = child;
    if (reply && reply->xdata.erase(lock_keys::not_sticky)) return reply;
    if (probe_kind(op) != LockProbe::none || (!reply && is_lock_lost(op.fd, reply.error())))
      return reply;
    const bool is_gone = !reply && is_absent(reply.error().code);
    const bool is_refused = !reply ? !is_gone : op.cmd == LockCmd::getlk;
    const bool is_granted = reply && op.cmd != LockCmd::getlk;
    if ((attempt == retry_limits::file_fop && !is_granted) || (only_gives_up && reply))
      return reply;
    if (!is_gone) {
      Fstat look{.fd = op.fd};
      const Result<Fstat::Reply> now = send_to(child, call, look);
      // A protocol/client that was disconnected while the file migrated reports a bad fd.
      if (!now && !is_granted && !is_absent(now.error().code) && now.error() != Errno::badfd)
        return reply;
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
    const Result<bool> has_moved = is_elsewhere(call, inode, child, is_gone);
    if (has_moved == false) return reply;
    // A file with earlier locks has not migrated, and the release would take those too.
    const FdState* state = op.fd->slots().get<FdState>(index());
    if (is_granted && (has_moved || !state || !state->has_locks))
      release_on_old_location(call, op, copy.fd, child);
    TRY_VOID(has_moved);
  }
  return raise(Errno::notconn, describe_pursuit(*inode));
}

/// Other clients that have missed the migration would wait for this lock for ever. Suspends; cost 1
/// round trip
void MigrationClient::release_on_old_location(Call& call, const Lk& op, const FdPtr& fd,
                                              Child child) {
  Lk release{.fd = fd, .cmd = LockCmd::setlk, .flock = op.flock};
  release.flock.type = Flock::unlock;
  // A brick that cannot be reached drops the lock with the connection.
  if (const Result<Lk::Reply> released = at(child, call, release); !released)
    log_.debug("<gfid:{}>: cannot release a lock on {}, which the file has left: {}",
               fd->gfid().text(), child_name(child), describe(released.error()));
}

Result<Void> MigrationClient::link_at_target(Call& call, const Link& op, Child source) {
  TRY(const MigrationState state, steps_.read_state(call, op.from.inode, source));
  // A link that has reached the target would be discarded with it, so the migration must end first.
  if (state.is_complete_target() && state.peer) {
    TRY_VOID(steps_.await_switch(call, op.from.inode, source, *state.peer));
    return Void{};
  }
  if (state.phase != Phase::migrating || !state.peer) return Void{};
  // Whoever takes the copy lock next notices the new name, and leaves the file where it is. The
  // present holder may have counted the names already, so the caller checks the source afterwards.
  if (state.is_ashlar_migration()) {
    LockSet wait(context_, call);
    TRY_VOID(
        unless_gone(wait.lock_inode(source, op.from.inode, dht_keys::copy_domain, Flock::write)));
    return Void{};
  }
  Link copy = op;
  copy.xdata.set_text(keys::internal_fop, "yes");
  copy.xdata.set_text(dht_keys::force_replace, "yes");
  if (Result<Link::Reply> linked = at(*state.peer, call, copy);
      !linked && linked.error() != Errno::exist)
    return std::unexpected(linked.error());
  return Void{};
}

}  // namespace ashlar::distribute
