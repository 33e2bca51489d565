// Reopens files and transfers POSIX locks on the new graph during a graph switch.
#include "xlators/mount/front/handover.h"

#include <fcntl.h>

#include <limits>

#include "protocol/caller_flags.h"

namespace ashlar::front {
namespace {

/// The virtual xattr through which a brick moves POSIX locks from one fd to another.
constexpr std::string_view lock_info = "trusted.glusterfs.lockinfo";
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

Result<Void> lock(Graph& graph, const FdPtr& fd, const LockRecord& record, std::uint32_t type) {
  Call call{.pid = static_cast<std::int32_t>(record.pid), .lk_owner = record.owner};
  Lk lk{.fd = fd, .cmd = LockCmd::setlk, .flock = flock_of(record, type)};
  TRY_VOID(graph.top().fop(call, lk));
  return Void{};
}

}  // namespace

Result<FdPtr> open_by_gfid(Graph& graph, Call& call, const InodePtr& inode, std::int32_t flags,
                           bool is_dir) {
  Xlator& top = graph.top();
  Lookup lookup{.loc = Loc::of(inode)};
  // A file that was unlinked while open cannot be looked up, but may still be opened by its gfid.
  const bool has_name = top.fop(call, lookup).has_value();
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

Result<FdPtr> Handover::file(const FdPtr& old, bool is_dir) {
  const InodePtr inode = next_.inodes().intern(old->gfid(), old->inode()->type());
  Call call = caller_flags::for_housekeeping({.pid = old->pid()});
  if (!is_dir && (old->flags() & O_ACCMODE) != O_RDONLY) {
    Fsync sync{.fd = old};
    sync.xdata.set_int(DictKey(last_fsync), 1);
    if (auto synced = from_.top().fop(call, sync); !synced) {
      log_.warning("fsync of {} before the graph switch: {}", old->gfid().text(),
                   describe(synced.error()));
      sync_errors_.record(old->gfid(), synced.error().code);
    }
  }
  Result<FdPtr> fd = open_by_gfid(next_, call, inode, old->flags(), is_dir);
  if (!fd)
    log_.error("open file {} is lost in the graph switch: {}", old->gfid().text(),
               describe(fd.error()));
  return fd;
}

/// The bricks move the locks between the fds if they can. Otherwise each lock is released and
/// acquired again, and another client may take it in between.
void Handover::locks(const FdPtr& old, const FdPtr& fd, std::uint64_t handle, LockRecords& locks) {
  if (move_lock_info(old, fd)) return;
  const std::vector<LockRecord> records = locks.records();
  for (const LockRecord& record : records) {
    if (record.handle != handle) continue;
    (void)lock(from_, old, record, Flock::unlock);  // a dead graph holds no locks
    if (auto taken = lock(next_, fd, record, record.type); !taken) {
      log_.error("a posix lock of process {} on {} is lost in the graph switch: {}", record.pid,
                 old->gfid().text(), describe(taken.error()));
      LockRecord gone = record;
      gone.type = Flock::unlock;
      locks.set(gone);
    }
  }
}

bool Handover::move_lock_info(const FdPtr& old, const FdPtr& fd) {
  Call call;
  Fgetxattr get{.fd = old, .name_ = std::string(lock_info)};
  auto info = from_.top().fop(call, get);
  if (!info || !info->dict.contains(lock_info)) return false;
  Fsetxattr set{.fd = fd};
  set.dict = std::move(info->dict);
  return next_.top().fop(call, set).has_value();
}

}  // namespace ashlar::front
