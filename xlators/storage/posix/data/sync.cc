// fsync and fsyncdir, and the requests about failed write-backs
// (docs/internals/write-back-errors.md).
#include "core/runtime/reached.h"
#include "protocol/keys.h"
#include "protocol/local/file_revocation.h"
#include "xlators/storage/posix/fragments/fragment_sync.h"
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {
namespace {

Errno flush_times_of(const Target& target, bool* has_written = nullptr) {
  return ignore_error(Errno::noent, target.object().times.flush(target.node(), has_written));
}

/// The gfid, the handle and the xattrs of the cluster translators are needed to retrieve the data,
/// but fdatasync on ext4 does not commit them. While they are unsynced, this does a full fsync.
Errno sync_data_and_xattrs(const Brick& brick, WritebackErrors::Sync& sync, const Target& target,
                           bool is_data_only) {
  ChangeCounter& xattrs = target.object().xattr_changes;
  const std::optional<std::uint64_t> changes = xattrs.unsynced();
  const Errno synced = sync.run(brick, target.node(), is_data_only && !changes);
  if (synced == Errno::ok && changes) xattrs.record_synced(*changes);
  return synced;
}

/// Caches take unchanged times as proof of unchanged data, unless the file was only two seconds old
/// when they read it. A power loss must therefore not leave synced data with older times than that.
bool must_sync_times(const FileTime& ctime, const FileTime& synced, const FileTime& now) {
  return ctime != synced && (ctime.sec != synced.sec || ctime.sec + 1 < now.sec);
}

}  // namespace

void Posix::run_sync(WritebackErrors::Sync& sync, Priority priority,
                     const std::function<void()>& work) {
  sync.begin();
  offload([&] { work(); }, priority);
  end_sync(sync);
}

/// cost  0; 3 syscalls for a file with writes that neither a sync nor a checkpoint has covered
void Posix::check_write_back(const Gfid& gfid) {
  if (!changed_files_.may_contain(gfid) || !writeback_errors_.has_unsynced_writes(gfid)) return;
  WritebackErrors::Sync sync(writeback_errors_, gfid, false);
  offload_brief([&] { sync.check_write_back(*brick_); });
  end_sync(sync);
  if (sync.error() == Errno::ok) return;
  reached("posix: a read reveals a failed write-back");
  log_.error("write-back of <gfid:{}> failed: {}", gfid.text(), describe(sync.error()));
}

void Posix::end_sync(WritebackErrors::Sync& sync) {
  sync.end();
  if (sync.error() == Errno::ok) return;
  if (sync.has_damaged_fragment()) mark_damaged_fragment(sync);
  save_losses(sync.gfid());
  if (nursery_.is_closing()) return;
  // The brick gives no new permission for a damaged copy, so it only has to outlast the old ones.
  nursery_.spawn(
      [this, held = std::make_shared<const Descriptor>(sync.release_revocation())]() mutable {
        this_fiber::sleep_for(2 * local_file_revocation::permission_lasts);
        close_later(std::move(held));
      });
}

/// The mark makes the next holder of the lock rebuild the fragment or roll it back, even if no
/// client has seen the sync fail. Suspends.
void Posix::mark_damaged_fragment(const WritebackErrors::Sync& sync) {
  Target target(*this, inodes().intern(sync.gfid(), S_IFREG), deleted_files::reaching({}));
  const Result<Void> marked = offload_brief([&]() -> Result<Void> {
    const std::lock_guard lock(target.object().update);
    TRY_VOID(target.resolve());
    if (target.before().st_ino != sync.ino()) return fail(Errno::noent);
    return mark_fragment_failed(target.node());
  });
  if (marked) return;
  if (marked.error() == Errno::noent)
    writeback_errors_.record_removal(sync.gfid());
  else
    log_.error("cannot mark the fragment of <gfid:{}> for heal after a failed write-back: {}",
               sync.gfid().text(), describe(marked.error()));
}

/// Runs in the thread pool. Only a full sync writes the times that are due, because they would make
/// XFS commit its journal for an fdatasync.
/// cost  3 syscalls, 1 more when times are due; on btrfs a transaction commit if directories are
///       new
///
/// batch-fsync makes no difference here: requests of many fibers wait in the pool at the same time,
/// and the file system's journal combines them.
Result<Fsync::Reply> Posix::sync_file(const Call& call, const FdPtr& fd, bool is_data_only) {
  Target target(*this, fd);
  Fsync::Reply reply;
  auto resolve = [&]() -> Result<Iatt> {
    TRY_VOID(target.resolve_open());
    return target.iatt();
  };
  TRY(reply.prestat, offload_brief(resolve));
  if (call.pid == pids::rebalance) target.object().is_synced_by_migrator = true;
  FileTime& synced_ctime = target.object().synced_ctime;
  if (must_sync_times(reply.prestat.ctime, synced_ctime, lane().wall_time())) is_data_only = false;
  // A failure of the other steps fails this request, but it does not mean that data was lost.
  Errno synced = Errno::ok, other_steps = Errno::ok;
  const std::int64_t earlier_changes = commits_.changes(*brick_);
  bool syncs_new_xattr = false;
  {
    WritebackErrors::Sync sync(writeback_errors_, target.gfid(), fd->is_anonymous());
    run_sync(sync, call.priority, [&] {
      const bool is_full = !is_data_only || target.object().xattr_changes.unsynced();
      if (is_full) other_steps = flush_times_of(target, &syncs_new_xattr);
      synced = sync_data_and_xattrs(*brick_, sync, target, !is_full);
      if (other_steps == Errno::ok) other_steps = brick_->commit_directories();
    });
  }
  if (synced != Errno::ok) return raise(synced);
  if (other_steps != Errno::ok) return raise(other_steps);
  if (syncs_new_xattr && brick_->file_system().commits_with_any_file)
    commits_.record_commit(earlier_changes);
  if (!is_data_only) synced_ctime = reply.prestat.ctime;
  TRY(reply.poststat, offload_brief([&] { return target.iatt_now(); }));
  return reply;
}

std::uint64_t* Posix::failures_seen_by(Fd& fd) const {
  auto* file = fd.slots().get<OpenFile>(index());
  return file != nullptr ? &file->failures_seen : nullptr;
}

/// cost  as sync_file()
Result<Fsync::Reply> Posix::serve(Call& call, Fsync& op) {
  if (!op.fd) return raise(Errno::badf);
  const Gfid gfid = op.fd->gfid();
  Result<Fsync::Reply> reply = sync_file(call, op.fd, op.datasync);
  // The caller could not tell a report from the failure of its own request.
  if (!reply && !is_storage_error(reply.error().code)) return reply;
  if (const auto loss = writeback_errors_.loss_of(gfid); loss != 0 && reply)
    reply->xdata.set_uint(lost_writes::loss_key, loss);
  if (op.xdata.contains(lost_writes::accepted_key)) {
    writeback_errors_.make_final(gfid);
    writeback_errors_.record_repair(gfid);
  }
  if (reply) TRY_VOID(apply_repair(op));
  reply = add_earlier_errors(call, op, std::move(reply));
  save_losses(gfid);
  return reply;
}

/// Turns the outcome of the sync into an error if a write-back of the caller's writes has failed.
Result<Fsync::Reply> Posix::add_earlier_errors(const Call& call, const Fsync& op,
                                               Result<Fsync::Reply> reply) {
  const Gfid gfid = op.fd->gfid();
  const Writer writer = writer_of(call);
  const auto receipt =
      static_cast<std::uint64_t>(op.xdata.get_int(lost_writes::receipt_key).value_or(0));
  writeback_errors_.record_receipt(gfid, writer, receipt);
  writeback_errors_.record_earlier_writes(gfid, writer, op.xdata);
  WritebackErrors::Report lost =
      writeback_errors_.report_to(gfid, writer, failures_seen_by(*op.fd));
  if (!reply) lost.current = reply.error().code;
  if (call.client && call.pid == pids::self_heal)
    lost.current = std::max(lost.current, writeback_errors_.report_current_to(gfid, any_healer));
  constexpr const char* cause = "the write-back of earlier writes failed";
  if (reply && lost.current != Errno::ok) reply = raise(lost.current, cause);
  if (reply && lost.earlier != Errno::ok) {
    reply = raise(lost.earlier, cause);
    reply.error().xdata.set_int(recovery_keys::earlier_loss, 1);
  }
  if (lost.is_final) reply.error().xdata.set_int(lost_writes::final_key, 1);
  if (!reply && receipt != 0) {
    writeback_errors_.record_sent(gfid, writer, receipt, lost);
    reply.error().xdata.set_int(lost_writes::receipt_key, 1);
  }
  return reply;
}

/// Ends the damage if the request, whose sync has succeeded, completes a heal of the copy.
Result<Void> Posix::apply_repair(const Fsync& op) {
  const std::optional<std::string_view> known = op.xdata.get_bytes(lost_writes::repaired_key);
  const lost_writes::LossId loss = writeback_errors_.loss_of(op.fd->gfid());
  if (!known || loss == 0) return Void{};
  if (!known->contains(lost_writes::list_item(loss)))
    return raise(Errno::io, "a write-back has failed during the heal");
  writeback_errors_.record_repair(op.fd->gfid());
  return Void{};
}

/// A commit of the journal waits behind all data in the disk's queue, so a stream may have only one
/// piece there. The file's writers receive a failure from their own next sync.
/// cost  0, or 3 syscalls for each piece. May suspend.
void Posix::pace_stream(const Call& call, const Write& op, const Write::Reply& reply) {
  const bool is_stream = call.pid == pids::self_heal || call.pid == pids::rebalance ||
                         reply.poststat.size > reply.prestat.size;
  if (!object_of(*op.fd->inode()).stream.completes_piece(op.offset, reply.written, is_stream))
    return;
  WritebackErrors::Sync sync(writeback_errors_, op.fd->gfid(), false);
  run_sync(sync, call.priority, [&] { sync.start_write_back(*brick_); });
  if (sync.error() != Errno::ok)
    log_.error("write-back of <gfid:{}> failed: {}", sync.gfid().text(), describe(sync.error()));
}

/// Only a sync reveals a failed write-back. The migrator syncs the file before it copies it, and
/// this does the same for what clients have written since. Suspends.
void Posix::sync_for_migrator(const Call& call, const FdPtr& fd) {
  if (call.pid != pids::rebalance || !fd || !object_of(*fd->inode()).is_synced_by_migrator ||
      !writeback_errors_.has_unsynced_writes(fd->gfid()))
    return;
  // The reply to the read shows the damage.
  if (const Result<Fsync::Reply> synced = sync_file(call, fd, true); !synced)
    log_.warning("cannot sync <gfid:{}> for its migration: {}", fd->gfid().text(),
                 describe(synced.error()));
}

/// The file's writers receive a failure from their own next sync.
void Posix::sync_suspect_file(const Gfid& gfid) {
  const FdPtr fd = Fd::anonymous(inodes().intern(gfid, S_IFREG), O_RDWR);
  if (const Result<Fsync::Reply> synced = sync_file(Call{}, fd, true); !synced)
    log_.warning("cannot sync <gfid:{}> after a checksum mismatch: {}", gfid.text(),
                 describe(synced.error()));
}

Result<Ipc::Reply> Posix::serve_lost_writes(const Call& call, const Ipc& op) {
  const Gfid gfid = lost_writes::file_in(op);
  if (op.op == lost_writes::make_final_ipc) {
    writeback_errors_.make_final(gfid);
    save_losses(gfid);
    return Ipc::Reply{};
  }
  writeback_errors_.record_earlier_writes(gfid, writer_of(call), op.xdata);
  const WritebackErrors::Report lost = writeback_errors_.report_to(gfid, writer_of(call));
  if (!lost.is_error()) return Ipc::Reply{};
  save_losses(gfid);
  auto failure = raise(Errno::io, "the write-back of earlier writes failed");
  if (!lost.is_final) failure.error().xdata.set_int(lost_writes::local_key, 1);
  return failure;
}

/// Without an open descriptor the kernel may evict the inode, and a write-back error with it.
void Posix::sync_and_close(const Gfid& gfid, SharedFd fd) {
  writeback_errors_.record_write(gfid, any_healer, writeback_errors_.last_failure(gfid));
  // The brick keeps the file's writers for as long as this object exists.
  auto sync = std::make_shared<WritebackErrors::Sync>(writeback_errors_, gfid, true);
  nursery_.spawn([this, pending = std::move(sync), fd = std::move(fd)]() mutable {
    const std::shared_ptr<WritebackErrors::Sync> running = std::move(pending);
    run_sync(*running, Priority::low, [&] {
      running->run(*brick_, Node::of_fd(fd->get()), true);
      fd.reset();
    });
    if (running->error() != Errno::ok)
      log_.error("write-back of <gfid:{}> failed: {}", running->gfid().text(),
                 describe(running->error()));
  });
}

/// Runs in the thread pool. GlusterFS 10 replies without a sync, but POSIX programs rely on one.
///
/// An fsync of the directory itself covers its names, but not the gfids, owners and handles of the
/// objects that they lead to. So this commits all metadata of the file system, which is also the
/// way to make a symbolic link, a device or a pipe durable.
/// cost  2 syscalls; 2 more after a change of metadata, and 1 more when times are due
Result<Fsyncdir::Reply> Posix::serve(Call& call, Fsyncdir& op) {
  if (!op.fd) return raise(Errno::badf);
  Target target(*this, op.fd);
  const auto store_times = [&]() -> Result<Errno> {
    TRY_VOID(target.resolve());
    if (!target.is_dir()) return fail(Errno::notdir, name());
    return flush_times_of(target);
  };
  TRY(const Errno flushed, offload_brief(store_times));
  // These callers also rely on the commit for the files that other translators keep on the brick.
  if (!call.client || call.is_internal() || op.xdata.contains(whole_commit::key))
    commits_.record_change();
  Errno outcome = commits_.commit(*brick_, call.priority);
  if (outcome == Errno::ok)
    outcome = offload([&] { return target.node().sync(op.datasync); }, call.priority);
  if (outcome == Errno::ok) outcome = flushed;
  if (outcome != Errno::ok) return raise(outcome);
  return Fsyncdir::Reply{};
}

}  // namespace ashlar::posix
