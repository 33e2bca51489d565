// Opens, syncs and lists files and directories. They are opened on all bricks and listed from one.
#include <fcntl.h>
#include <unistd.h>

#include <mutex>

#include "core/runtime/reached.h"
#include "protocol/caller_flags.h"
#include "protocol/cluster/directory_sync.h"
#include "protocol/recovery/requests.h"
#include "xlators/cluster/common/ipc_answers.h"
#include "xlators/cluster/disperse/directory_state.h"
#include "xlators/cluster/disperse/disperse.h"

namespace ashlar::disperse {
namespace {

/// The bricks need other open flags: a partial write must read its stripe, the client computes the
/// offset of an append, and fragments are not page-aligned. The client itself syncs after a
/// synchronous write.
std::int32_t flags_on_bricks(std::int32_t flags) {
  flags &= ~(O_APPEND | O_TRUNC | O_DIRECT | O_SYNC);
  if ((flags & O_ACCMODE) == O_WRONLY) flags = (flags & ~O_ACCMODE) | O_RDWR;
  return flags;
}

/// A brick that cannot sync is behind from then on.
/// is_complete  as in SharedSyncs::Send
/// cost  1 round trip; up to 3 more when a brick fails or is down. Suspends.
Result<Fsyncdir::Reply> sync_directory(Group& group, EagerLocks& locks, Call& call,
                                       const Fsyncdir& op, bool& is_complete) {
  Fsyncdir full{.fd = op.fd};
  if (op.xdata.contains(whole_commit::key)) full.xdata.set_int(whole_commit::key, 1);
  Shield shield;
  Answers<Fsyncdir> answers = group.wind_all(group.up(), call, full);
  if (whole_commit::is_confirmed_by_all(answers)) return Fsyncdir::Reply{.xdata = full.xdata};
  is_complete = succeeded(answers) == group.all();
  if (is_complete) return Fsyncdir::Reply{};
  const InodePtr directory = full.fd->inode();
  group.log_disk_errors("a sync", directory->gfid(), answers);
  Result<HeldLockPtr> acquired = locks.acquire(directory, {}, call, false);
  if (!acquired) {
    if (is_gone(acquired.error()) && group.is_enough(succeeded(answers))) return Fsyncdir::Reply{};
    return std::unexpected(std::move(acquired.error()));
  }
  const LockRef held(locks, *std::move(acquired));
  for (;;) {
    const ChildSet members = held->members(), done = succeeded(answers) & members;
    if (!group.is_quorum(done)) {
      if (!with_disk_error(answers).empty()) held->leave_in_doubt(ChangeType::entry);
      return std::unexpected(group.relevant_error(answers));
    }
    if (done != members) {
      TRY_VOID(held->confirm(done, ChangeType::entry));
    } else {
      if (directory_sync::is_internal(*full.fd)) return Fsyncdir::Reply{};
      const Result<bool> has_new_version = held->exclude_unsynced_attributes();
      const bool is_removed = !has_new_version && has_new_version.error() == Errno::stale;
      if (is_removed || has_new_version == false) return Fsyncdir::Reply{};
      TRY_VOID(has_new_version);
    }
    answers = group.wind_all(held->members(), call, full);  // for the new version
  }
}

}  // namespace

// --- Opening ------------------------------------------------------------------------------------

template <class F>
Result<typename F::Reply> Disperse::open(Call& call, F& op, std::int32_t flags,
                                         std::int32_t brick_flags) {
  const InodePtr inode = op.loc.inode;
  if (!inode) return raise(Errno::inval, "the request has no inode, fd or parent directory");
  Answers<F> answers = group_.wind_all(group_.up(), call, op);
  const ChildSet opened = succeeded(answers);
  if (!group_.is_enough(opened)) return std::unexpected(group_.relevant_error(answers));
  typename F::Reply reply = std::move(**answers[opened.front()]);
  reply.fd =
      group_.make_fd(inode, flags, call.pid, take_fds(answers, opened, opened.front(), reply));
  group_.open_fd(*reply.fd)->flags = brick_flags;
  return reply;
}

/// cost  1 round trip; 1 more for a write-only open by a user other than root. O_TRUNC is a
///       separate change. Suspends.
Result<Open::Reply> Disperse::fop(Call& call, Open& op) {
  Open request = op;
  request.flags = flags_on_bricks(op.flags);
  Call opener = call;
  if ((op.flags & O_ACCMODE) == O_WRONLY && call.uid != 0) {
    Access may_write{.loc = op.loc, .mask = W_OK};
    TRY_VOID(ask_one(call, may_write));
    opener = caller_flags::for_housekeeping(call);
  }
  const auto attempt = [&] { return open(opener, request, op.flags, request.flags); };
  TRY(Open::Reply reply, group_.retry_while_undecided(attempt));
  if ((op.flags & O_ACCMODE) != O_RDONLY) settle_names_of(call, reply.fd->inode());
  if (op.flags & O_TRUNC) TRY_VOID(resize(call, reply.fd, 0));
  return reply;
}

/// If the file already exists, O_TRUNC is a separate change of its data.
/// cost  see change_names
Result<Create::Reply> Disperse::fop(Call& call, Create& op) {
  const std::int32_t flags = op.flags;
  op.flags = flags_on_bricks(flags);
  TRY(Create::Reply reply, change_names(call, op));
  reply.fd->set_flags(flags);
  if ((flags & O_TRUNC) && reply.stat.size > 0) {
    TRY(const PrePostReply cut, resize(call, reply.fd, 0));
    reply.stat = cut.poststat;
  }
  return reply;
}

Result<Opendir::Reply> Disperse::fop(Call& call, Opendir& op) {
  return group_.retry_while_undecided([&] { return open(call, op, O_DIRECTORY, O_DIRECTORY); });
}

// --- Open on all bricks -------------------------------------------------------------------------

/// Sends the fop only to the bricks on which the file is open.
/// cost  1 round trip. Suspends.
template <class F>
Result<typename F::Reply> Disperse::on_open_children(Call& call, F& op) {
  const FdPtr keep = op.fd;
  ChildSet targets = group_.up();
  if (const OpenFd* open = group_.open_fd(*op.fd))
    for (const std::size_t child : targets)
      if (!open->fds[child]) targets.remove(child);
  Answers<F> answers = group_.wind_all(targets, call, op);
  const ChildSet done = succeeded(answers);
  if (group_.is_enough(done)) return std::move(**answers[done.front()]);
  const Error error = group_.relevant_error(answers);
  // The descriptor is not bad if it can be used once the bricks that are down have returned.
  const ChildSet down = (group_.all() - group_.up()) | failed_with(answers, Errno::notconn);
  if (error == Errno::badfd && group_.is_enough(done | down)) return raise(Errno::notconn);
  return std::unexpected(error);
}

/// A client that dies during a change can leave healthy bricks stale. If later writes therefore
/// have no spare fragment, one failing disk would lose them, so a close syncs them first.
/// cost  0, or that of an fsync. Suspends.
Result<Void> Disperse::sync_for_close(Call& call, const FdPtr& fd) {
  InodeState& state = good_bricks_.state(*fd->inode());
  if (std::erase(state.writers_without_spare, fd.get()) == 0) return Void{};
  reached("disperse: a close syncs writes that have no spare fragment");
  const Shield shield;
  // A file that cannot be locked now has lost nothing, so that error is not kept.
  TRY(HeldLockPtr acquired, locks_.acquire(fd->inode(), fd, call, false));
  const Result<Fsync::Reply> synced =
      sync_and_unlock(call, Fsync{.fd = fd, .datasync = true}, std::move(acquired));
  if (synced) return Void{};
  // The application may ignore the result of close, and rely on a later fsync.
  if (is_disk_error(synced.error().code))
    group_.account(*fd->inode()).owe_to_next_sync(synced.error());
  return std::unexpected(synced.error());
}

/// The eager lock is then released in the background.
/// cost  1 round trip, and that of sync_for_close(). Suspends.
Result<Flush::Reply> Disperse::fop(Call& call, Flush& op) {
  if (!op.fd) return raise(Errno::badf);
  const FdPtr fd = op.fd;
  const Result<Void> synced = sync_for_close(call, fd);
  if (const HeldLockPtr current = locks_.current(*fd->inode())) {
    TRY_VOID(current->store_size());
    locks_.file_flushed(*current);
  }
  const auto turn = posix_locks_.begin_flush(call, op);
  Result<Flush::Reply> reply = on_open_children(call, op);  // releases the POSIX locks in any case
  TRY_VOID(synced);
  return reply;
}

/// Fragments are useless without their version and size, so fdatasync is a full fsync too.
/// cost  see HeldLock::sync. Suspends.
Result<Fsync::Reply> Disperse::fop(Call& call, Fsync& op) {
  if (!op.fd) return raise(Errno::badf);
  const FdPtr fd = op.fd;
  settle_names_of(call, fd->inode());  // the descriptor can be older than the power loss
  Shield shield;
  TRY(HeldLockPtr acquired, locks_.acquire(fd->inode(), fd, call, false));
  return sync_and_unlock(call, op, std::move(acquired));
}

/// Also reports, once, the losses that earlier syncs have found. Suspends.
Result<Fsync::Reply> Disperse::sync_and_unlock(Call& call, const Fsync& op, HeldLockPtr acquired) {
  const LockRef held(locks_, std::move(acquired));
  std::lock_guard no_writes(held->writing);
  const FdPtr& fd = op.fd;
  Result<Fsync::Reply> reply =
      op.datasync ? held->sync_on_quorum(call, fd) : held->sync_with_attributes(call, fd);
  ledger::Account& account = group_.account(*fd->inode());
  // A disk error reports the loss of the writes, so their rollback must not report it again.
  if (!reply && is_disk_error(reply.error().code)) account.write_off();
  // One error reports all earlier losses.
  TRY_VOID(account.report());
  if (!reply) return reply;
  group_.show_size(reply->prestat, held->size());
  group_.show_size(reply->poststat, held->size());
  return reply;
}

Result<Fsyncdir::Reply> Disperse::fop(Call& call, Fsyncdir& op) {
  if (!op.fd) return raise(Errno::badf);
  return shared_syncs_.sync(call, op, [&](bool& is_complete) {
    return sync_directory(group_, locks_, call, op, is_complete);
  });
}

// --- Volume-wide fops ----------------------------------------------------------------------------

/// Reports the capacity that the fullest brick allows.
/// cost  1 round trip. Suspends.
Result<Statfs::Reply> Disperse::fop(Call& call, Statfs& op) {
  Answers<Statfs> answers = group_.wind_all(group_.up(), call, op);
  const ChildSet known = succeeded(answers);
  if (!group_.is_enough(known)) return std::unexpected(group_.relevant_error(answers));
  for (const std::size_t child : known)
    if ((*answers[child])->xdata.contains(quota_keys::deem_statfs)) return **answers[child];
  Statfs::Reply reply = std::move(**answers[known.front()]);
  Statvfs& least = reply.statfs;
  for (const std::size_t child : known - ChildSet::of(known.front())) {
    const Statvfs& one = (*answers[child])->statfs;
    // Convert to the block size of the first reply.
    const auto fit = [&](std::uint64_t blocks) {
      return least.frsize == 0 ? blocks : blocks * one.frsize / least.frsize;
    };
    least.blocks = std::min(least.blocks, fit(one.blocks));
    least.bfree = std::min(least.bfree, fit(one.bfree));
    least.bavail = std::min(least.bavail, fit(one.bavail));
    least.files = std::min(least.files, one.files);
    least.ffree = std::min(least.ffree, one.ffree);
    least.favail = std::min(least.favail, one.favail);
    least.namemax = std::min(least.namemax, one.namemax);
  }
  for (std::uint64_t* blocks : {&least.blocks, &least.bfree, &least.bavail})
    *blocks *= group_.needed();
  return reply;
}

/// cost  1 round trip. Suspends.
Result<Ipc::Reply> Disperse::fop(Call& call, Ipc& op) {
  return answer_ipc(group_, call, op,
                    [this](const auto& all) { return group_.relevant_error(all); });
}

// --- Listing ------------------------------------------------------------------------------------

Result<ChildSet> Disperse::good_listings(const Call& call, const InodePtr& directory) {
  TRY(const ChildSet members, good_children(call, directory));
  const ChildSet current = members - good_bricks_.state(*directory).outdated;
  if (current != members) heal_in_background(directory);
  return current.empty() ? members : current;
}

ChildSet Disperse::rival_listings(Inode& directory, ChildSet good) {
  const bool is_outdated = !good_bricks_.state(directory).outdated.empty();
  return is_outdated || are_names_in_doubt(group_, good) ? good : ChildSet();
}

std::size_t Disperse::choose_listing(ChildSet up_to_date, const Inode& directory) const {
  up_to_date = group_.most_trusted(up_to_date);
  up_to_date = hedges_.prefer_fast(up_to_date, 1);
  return up_to_date.contains(GfidHash()(directory.gfid()) % group_.size())
             ? GfidHash()(directory.gfid()) % group_.size()
             : up_to_date.front();
}

/// The size of a file does not depend on the length of a fragment.
std::optional<listing_keys::Digest> Disperse::digest_for(bool must_agree) const {
  if (!must_agree && !group_.options().has_checksums) return std::nullopt;
  return listing_keys::Digest::names;
}

/// A lookup would heal the name only in the background.
void Disperse::heal_listed_name(const Call& call, const Loc& place) {
  if (const auto healed = healer_.heal_name(call, place.parent, place.name); !healed)
    log_.info("{} is not healed: {}", describe(place), describe(healed.error()));
}

/// Drops attributes that may be wrong on this brick, so that the caller looks them up.
void Disperse::check_listing(const Inode& directory, const Call&, std::size_t child,
                             std::vector<DirEntry>& entries, bool are_settled) {
  std::erase_if(entries, [&](const DirEntry& entry) { return is_private(directory, entry.name); });
  for (DirEntry& entry : entries) {
    if (!entry.stat.is_valid()) continue;
    const bool has_size = entry.dict.contains(keys::size);
    const std::uint64_t size = EcXattrs::read(entry.dict).size;
    drop_own_xattrs(entry.dict);
    const InodePtr inode = inodes().find(entry.stat.gfid);
    const auto* state = inode ? inode->slots().get<InodeState>(group_.index()) : nullptr;
    const bool is_known = state && good_bricks_.is_known(*state);
    const bool is_right =
        !group_.unverified().contains(child) &&
        (is_known ? state->up_to_date.contains(child) && !state->has_dirty_attributes
                  : are_settled || is_clean());
    if (!is_right || (entry.stat.is_regular() && (!has_size || (state && state->held))))
      entry.stat = {};
    else if (entry.stat.is_regular())
      group_.show_size(entry.stat, size);
  }
}

Result<Readdir::Reply> Disperse::fop(Call& call, Readdir& op) { return list(call, op); }
Result<Readdirp::Reply> Disperse::fop(Call& call, Readdirp& op) {
  op.xdata.set_uint(keys::size, 0);
  return list(call, op);
}

}  // namespace ashlar::disperse
