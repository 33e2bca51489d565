// Reopens files and transfers POSIX locks on the new graph during a graph switch.
#include "xlators/mount/front/handover.h"

#include <fcntl.h>

#include <algorithm>
#include <limits>

#include "core/check.h"
#include "protocol/caller_flags.h"
#include "protocol/cluster/unsynced_changes.h"
#include "protocol/lock_keys.h"
#include "protocol/mount/failed_changes.h"
#include "protocol/mount/unwritten.h"

namespace ashlar::front {
namespace {

/// The xdata key that identifies the last FSYNC of a file on the old graph.
constexpr std::string_view last_fsync = "last-fsync";

Flock flock_of(const LockRecord& lock, std::uint32_t type) {
  const bool to_the_end = lock.end == std::numeric_limits<std::int64_t>::max();
  return {.type = type,
          .start = lock.start,
          .len = to_the_end ? 0 : lock.end - lock.start + 1,
          .pid = lock.pid,
          .lk_owner = lock.owner};
}

Result<Void> lock(Graph& graph, const FdPtr& fd, const LockRecord& record, std::uint32_t type,
                  bool follows_crash = false) {
  Call call{.pid = static_cast<std::int32_t>(record.pid), .lk_owner = record.owner};
  Lk lk{.fd = fd, .cmd = LockCmd::setlk, .flock = flock_of(record, type)};
  if (type != Flock::unlock) {
    lk.xdata.set_int(keys::lock_reclaim, 1);
    if (follows_crash) lk.xdata.set_int(lock_resume::key, 1);
    if (record.is_kept) lk.xdata.set_int(lock_keys::keep, 1);
    if (record.is_mandatory) lk.xdata.set_uint(keys::lock_mode, 1);
  }
  TRY_VOID(graph.top().fop(call, lk));
  return Void{};
}

}  // namespace

Result<FdPtr> open_by_gfid(Graph& graph, Call& call, const InodePtr& inode, std::int32_t flags,
                           bool is_dir) {
  Xlator& top = graph.top();
  Lookup lookup{.loc = Loc::of(inode)};
  const bool has_name = top.fop(call, lookup).has_value();
  if (!has_name && !is_dir) {
    // Distribute and stripe must learn where a file is that was unlinked while open. If they
    // cannot, the open reports that.
    Lookup unlinked{.loc = Loc::of(inode)};
    unlinked.xdata.set_int(keys::unlinked_lookup, 1);
    (void)top.fop(call, unlinked);
  }
  if (is_dir) {
    Opendir op{.loc = Loc::of(inode)};
    TRY(Opendir::Reply reply, top.fop(call, op));
    return std::move(reply.fd);
  }
  Open op{.loc = Loc::of(inode), .flags = flags & ~(O_CREAT | O_EXCL | O_TRUNC)};
  TRY(Open::Reply reply, top.fop(call, op));
  if (!has_name) {
    // Only the old graph's fd keeps this file alive, so the new fd must be open at the bricks
    // before that one closes. A translator may have deferred the open until the first use.
    Fsync use{.fd = reply.fd, .datasync = true};
    TRY_VOID(top.fop(call, use));
  }
  return std::move(reply.fd);
}

/// Replicate and disperse report a lack of quorum as EROFS or EIO.
bool is_outage(const Error& error) {
  return error == Errno::notconn || error == Errno::timedout || error == Errno::rofs ||
         error == Errno::io;
}

FdPtr unopened_fd(Graph& graph, const Fd& old) {
  const InodePtr inode = graph.inodes().intern(old.gfid(), old.inode()->type());
  return FdPtr(new Fd(inode, old.flags(), old.pid()));
}

Result<FdPtr> open_again(Graph& graph, const FdPtr& unopened) {
  Call call = caller_flags::for_housekeeping({.pid = unopened->pid()});
  const InodePtr inode = unopened->inode();
  return open_by_gfid(graph, call, inode, unopened->flags(), inode->is_dir());
}

bool has_unwritten_changes(Graph& graph, const Gfid& file) {
  const NoSuspend here;
  Call call;
  Ipc op = unwritten::request(file);
  return std::ranges::any_of(graph.xlators(), [&](const std::unique_ptr<Xlator>& xlator) {
    if (std::ranges::count(unwritten::xlator_types, xlator->type()) == 0) return false;
    const Result<Ipc::Reply> reply = xlator->fop(call, op);
    return !reply || reply->xdata.contains(unwritten::file_key);
  });
}

void keep_failed_changes(Graph& graph, SyncErrors& sync_errors) {
  const Shield shield;
  const std::string cause = "a change that was acknowledged earlier has failed";
  for (const std::unique_ptr<Xlator>& xlator : graph.xlators()) {
    if (xlator->type() != "performance/delegations") continue;
    Call call;
    Ipc op = failed_changes::request();
    const Result<Ipc::Reply> reply = xlator->fop(call, op);
    check(reply.has_value(), "only a cancellation fails the request, and the fiber is shielded");
    for (const failed_changes::Failure& one : failed_changes::failures_in(*reply))
      sync_errors.record(one.object, one.code, cause);
  }
}

Result<Void> sync_for_handover(Graph& graph, const FdPtr& fd) {
  Call call = caller_flags::for_housekeeping({.pid = fd->pid()});
  Fsync sync{.fd = fd};
  sync.xdata.set_int(DictKey(last_fsync), 1);
  TRY_VOID(graph.top().fop(call, sync));
  return Void{};
}

Result<std::string> read_lockinfo(Graph& graph, const FdPtr& fd) {
  Call call = caller_flags::for_housekeeping({.pid = fd->pid()});
  Fgetxattr get{.fd = fd, .name_ = std::string(lock_keys::lockinfo.text)};
  const Result<Fgetxattr::Reply> info = graph.top().fop(call, get);
  if (!info && info.error() == Errno::badfd) return std::unexpected(info.error());
  return std::string(info ? info->dict.get_bytes(lock_keys::lockinfo).value_or("") : "");
}

void move_locks_to(Graph& graph, const FdPtr& fd, const std::string& lockinfo, const Log& log) {
  if (lockinfo.empty()) return;
  Call call = caller_flags::for_housekeeping({.pid = fd->pid()});
  Fsetxattr set{.fd = fd};
  set.dict.set_bytes(lock_keys::lockinfo, lockinfo);
  if (const auto moved = graph.top().fop(call, set); !moved)
    log.info("the bricks cannot move the POSIX locks on {}, so they are acquired again: {}",
             fd->gfid().text(), describe(moved.error()));
}

Result<Void> reclaim_lock(Graph& graph, const FdPtr& fd, const LockRecord& record,
                          bool follows_crash) {
  Result<Void> taken = lock(graph, fd, record, record.type, follows_crash);
  if (!taken && taken.error() == Errno::again) taken.error().detail = lock_keys::reclaim_refusal;
  return taken;
}

Result<FdPtr> Handover::file(const FdPtr& old, bool is_dir, const std::vector<LockRecord>& locks) {
  const InodePtr inode = next_.inodes().intern(old->gfid(), old->inode()->type());
  Call call = caller_flags::for_housekeeping({.pid = old->pid()});
  if (!is_dir && (old->flags() & O_ACCMODE) != O_RDONLY) sync(old);
  Result<FdPtr> fd = open_by_gfid(next_, call, inode, old->flags(), is_dir);
  awaits_brick_ = !fd && is_outage(fd.error()) && locks.empty();
  if (awaits_brick_) {
    log_.warning("open file {} cannot be used until its bricks are back: {}", old->gfid().text(),
                 describe(fd.error()));
    return fd;
  }
  if (!fd) {
    log_.error("open file {} is lost in the graph switch: {}", old->gfid().text(),
               describe(fd.error()));
    return fd;
  }
  if (const Result<Void> moved = move_locks(old, *fd, locks); !moved) {
    log_.error(
        "a POSIX lock on {} is lost in the graph switch: {}; the file descriptor now fails with "
        "EBADFD, so reopen the file",
        old->gfid().text(), describe(moved.error()));
    return std::unexpected(moved.error());
  }
  return fd;
}

/// An unreachable brick matters only if it lacks acknowledged writes, or has not synced them. The
/// next graph would not notice that the brick has lost those.
void Handover::sync(const FdPtr& old) {
  const Gfid file = old->gfid();
  const bool had_changes = has_unwritten_changes(from_, file);
  const Result<Void> synced = sync_for_handover(from_, old);
  if (synced) return;
  const Error& error = synced.error();
  log_.warning("fsync of {} before the graph switch: {}", file.text(), describe(error));
  has_lost_writes_ = had_changes;
  if (SyncErrors::is_disk_error(error.code))
    sync_errors_.record(file, error.code, error.detail);
  else if (had_changes)
    sync_errors_.record(file, Errno::io);
  else if (has_changes_at_risk(file))
    sync_errors_.record(file, Errno::io,
                        "a brick with unsynced writes was unreachable during a graph switch");
}

/// A brick that has left the volume does not count, because migration has synced its files.
bool Handover::has_changes_at_risk(const Gfid& file) const {
  const NoSuspend here;
  std::vector<Gfid> parts = {file};
  for (const std::unique_ptr<Xlator>& xlator : from_.xlators())
    std::ranges::copy(unsynced::shards_of(*xlator, file), std::back_inserter(parts));
  return std::ranges::any_of(from_.xlators(), [&](const std::unique_ptr<Xlator>& brick) {
    const auto is_at_risk = [&](const Gfid& part) {
      return unsynced::fate_on(*brick, part) == unsynced::Fate::at_risk;
    };
    return std::ranges::any_of(parts, is_at_risk) && next_.find(brick->name()) != nullptr;
  });
}

/// After the bricks have moved the locks, each is released on the old graph and requested on the
/// new one. That brings it to the bricks that did not have it or could not move it.
Result<Void> Handover::move_locks(const FdPtr& old, const FdPtr& fd,
                                  const std::vector<LockRecord>& locks) {
  if (locks.empty()) return Void{};
  TRY(const std::string lockinfo, read_lockinfo(from_, old));
  move_locks_to(next_, fd, lockinfo, log_);
  for (const LockRecord& record : locks) {
    (void)lock(from_, old, record, Flock::unlock);  // a dead graph holds no locks
    TRY_VOID(reclaim_lock(next_, fd, record));
  }
  return Void{};
}

}  // namespace ashlar::front
