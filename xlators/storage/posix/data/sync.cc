// fsync and fsyncdir.
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {
namespace {

Errno flush_times_of(const Target& target) {
  const Errno flushed = target.object().times.flush(target.node());
  return flushed == Errno::noent ? Errno::ok : flushed;
}

/// The gfid, the handle and the xattrs of the cluster translators are needed to retrieve the data,
/// but fdatasync on ext4 does not commit them. While they are unsynced, this does a full fsync.
Errno sync_file(const Target& target, bool is_data_only) {
  ChangeCounter& xattrs = target.object().xattr_changes;
  const std::optional<std::uint64_t> changes = xattrs.unsynced();
  const Errno synced = target.data().sync(is_data_only && !changes);
  if (synced == Errno::ok && changes) xattrs.record_synced(*changes);
  return synced;
}

}  // namespace

/// Runs in the thread pool. Times that are not written yet go to the disk with the data.
/// cost  3 syscalls, 1 more when times are due; on btrfs a transaction commit if directories are
///       new
///
/// batch-fsync makes no difference here: requests of many fibers wait in the pool at the same time,
/// and the file system's journal combines them.
Result<Fsync::Reply> Posix::serve(Call& call, Fsync& op) {
  if (!op.fd) return raise(Errno::badf);
  Target target(*this, op.fd);
  Fsync::Reply reply;
  auto resolve = [&]() -> Result<Iatt> {
    TRY_VOID(target.resolve_open());
    return target.iatt();
  };
  TRY(reply.prestat, offload_brief(resolve));
  // A failure of the other steps fails this request, but it does not mean that data was lost.
  Errno other_steps = Errno::ok;
  auto sync = [&] {
    other_steps = flush_times_of(target);
    const Errno synced = sync_file(target, op.datasync);
    if (other_steps == Errno::ok) other_steps = brick_->commit_directories();
    return synced;
  };
  const Errno synced =
      writeback_errors_.run_sync(target.gfid(), target.object().writers, op.fd->is_anonymous(),
                                 [&] { return offload(sync, call.priority); });
  Errno earlier = writeback_errors_.take(target.gfid(), writer_of(call));
  const bool is_linkto = (reply.prestat.mode & 07777) == S_ISVTX;
  if (earlier != Errno::ok && is_linkto && call.pid != pids::rebalance)
    writeback_errors_.keep_for_migration(target.gfid(), writer_of(call), earlier);
  if (call.pid == pids::self_heal)
    earlier = std::max(earlier, writeback_errors_.take(target.gfid(), any_healer));
  if (synced != Errno::ok) return raise(synced);
  if (earlier != Errno::ok) return raise(earlier, "the write-back of earlier writes failed");
  if (other_steps != Errno::ok) return raise(other_steps);
  TRY(reply.poststat, offload_brief([&] { return target.iatt_now(); }));
  return reply;
}

/// Without an open descriptor the kernel may evict the inode, and a write-back error with it.
void Posix::sync_and_close(Object& object, SharedFd fd) {
  nursery_.spawn([this, gfid = object.gfid(), writers = std::exchange(object.writers, {}),
                  fd = std::move(fd)]() mutable {
    auto sync = [&] {
      const Errno synced = DataFile(*brick_, gfid, Node::of_fd(fd->get())).sync(true);
      fd.reset();
      return synced;
    };
    writers.add(any_healer);
    const Errno synced = writeback_errors_.run_sync(gfid, writers, true,
                                                    [&] { return offload(sync, Priority::low); });
    if (synced != Errno::ok)
      log_.error("write-back of <gfid:{}> failed: {}", gfid.text(), describe(synced));
  });
}

/// Runs in the thread pool. GlusterFS 10 replies without a sync, but POSIX programs rely on one.
///
/// An fsync of the directory itself covers its names, but not the gfids, owners and handles of the
/// objects that they lead to. So this commits all metadata of the file system, which is also the
/// way to make a symbolic link, a device or a pipe durable.
/// cost  4 syscalls, 1 more when times are due
Result<Fsyncdir::Reply> Posix::serve(Call& call, Fsyncdir& op) {
  if (!op.fd) return raise(Errno::badf);
  Target target(*this, op.fd);
  return offload(
      [&]() -> Result<Fsyncdir::Reply> {
        TRY_VOID(target.resolve());
        if (!target.is_dir()) return fail(Errno::notdir, name());
        const Errno flushed = flush_times_of(target);
        Errno outcome = brick_->commit_metadata();
        if (outcome == Errno::ok) outcome = target.node().sync(op.datasync);
        if (outcome == Errno::ok) outcome = flushed;
        if (outcome != Errno::ok) return fail(outcome, name());
        return Fsyncdir::Reply{};
      },
      call.priority);
}

}  // namespace ashlar::posix
