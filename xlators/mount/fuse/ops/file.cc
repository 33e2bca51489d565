// Operations on open files: read, write, flush, release, fsync.
#include <fcntl.h>

#include "protocol/fops/gone.h"
#include "protocol/lock_keys.h"
#include "xlators/mount/front/closed_files.h"
#include "xlators/mount/front/handover.h"
#include "xlators/mount/fuse/request.h"

namespace ashlar::fuse {
namespace {

bool is_direct_mount(const Request& request) {
  return request.options().direct_io == MountOptions::DirectIo::on;
}

Result<Void> read(Request& request, fuse_ino_t id, std::size_t size, off_t offset,
                  fuse_file_info* info) {
  // The kernel names a lock owner only in a read that bypasses the page cache.
  const bool fills_pages = !is_direct_mount(request) || info->lock_owner == 0;
  if (Node* node = request.bridge().nodes_.find(id); node && fills_pages)
    node->may_have_pages = true;
  if (info->lock_owner != 0) request.set_lock_owner(info->lock_owner);
  TRY(const FdPtr fd, request.fd_to_read(id, info));
  Read op{.fd = fd,
          .offset = static_cast<std::uint64_t>(offset),
          .size = static_cast<std::uint32_t>(size),
          .flag = static_cast<std::uint32_t>(info->flags)};
  TRY(Read::Reply reply, request.send(op));
  // The kernel takes a short read for the end of the file.
  if (Node* node = request.bridge().nodes_.find(id);
      node && reply.data.size() < size && op.offset + reply.data.size() < node->stat.size)
    node->may_seem_shorter = node->had_short_read = true;
  if (request.lacks_handle(info)) {
    ImplicitOpens& opens = request.bridge().implicit_opens_;
    const bool is_at_end = reply.at_end || reply.data.size() < size;
    is_at_end ? opens.drop(request, fd) : opens.keep(request, fd);
  }
  request.data(reply.data.size() > size ? reply.data.slice(0, size) : reply.data);
  return Void{};
}

constexpr const char* earlier_write_failure =
    "earlier writes have failed; the client's log has the cause";

/// Returns Handle::write_error, if the handle has one, and clears it. Writes go on failing.
Result<Void> take_write_error(Bridge& bridge, const fuse_file_info& info) {
  Handle* handle = bridge.find_handle(info.fh);
  if (!handle || handle->write_error == Errno::ok) return Void{};
  const Errno code = std::exchange(handle->write_error, Errno::ok);
  bridge.recorder_.handle_changed(*handle);
  return fail(code, "fuse", earlier_write_failure);
}

/// The records are dropped before the bricks are told, so that no later client of the mount
/// reclaims a lock that the application has released.
void forget_locks(Bridge& bridge, Node& node, const LkOwner& owner) {
  node.locks->drop_owner(owner);
  bridge.recorder_.locks_changed(node);
}

/// A mapping can outlive the descriptor that it was made with. No close follows its writes then,
/// so each of them is flushed. Suspends.
Result<Void> flush_if_closed(Request& request, const fuse_file_info& info) {
  const Handle* handle = request.bridge().find_handle(info.fh);
  if (!handle || !handle->was_flushed || request.options().kernel_writeback_cache) return Void{};
  // A flush releases the locks of its owner, so the owner is one that has none.
  request.set_lock_owner(request.bridge().lane_.random());
  TRY(FdPtr fd, request.fd(&info));
  Flush op{.fd = std::move(fd)};
  TRY_VOID(request.send(op));
  return Void{};
}

/// On an exported mount, the next fsync of the file also reports the writes that this discards.
/// Suspends.
Result<Flush::Reply> send_flush(Request& request, FdPtr fd) {
  const Gfid file = fd->gfid();
  const bool may_lose_commit =
      request.options().nfs_export && front::has_unwritten_changes(request.graph(), file);
  Flush op{.fd = std::move(fd)};
  Result<Flush::Reply> reply = request.send(op);
  if (!reply && may_lose_commit && reply.error() != Errno::canceled)
    request.bridge().sync_errors_.record_failed_close(file, reply.error());
  return reply;
}

/// The kernel's NFS server can release a file without a flush. Suspends.
void flush_for_nfs(Request& request, const fuse_file_info& info) {
  const Handle* handle = request.bridge().find_handle(info.fh);
  if (!request.options().nfs_export || !handle || handle->broken != Errno::ok) return;
  Result<FdPtr> fd = request.fd(&info);
  if (!fd || ((*fd)->flags() & O_ACCMODE) == O_RDONLY ||
      !front::has_unwritten_changes(request.graph(), (*fd)->gfid()))
    return;
  request.set_lock_owner(request.bridge().lane_.random());  // an owner that has no locks
  (void)send_flush(request, *std::move(fd));                // the next fsync reports an error
}

/// Suspends.
Result<Void> sync_file(Request& request, const fuse_file_info* info, bool datasync) {
  TRY(FdPtr fd, request.fd(info));
  const Gfid file = fd->gfid();
  Fsync op{.fd = std::move(fd), .datasync = datasync};
  TRY_VOID(request.send(op));
  Bridge& bridge = request.bridge();
  const Result<Void> written = take_write_error(bridge, *info);
  if (Node* node = bridge.nodes_.find(file)) {
    if (std::exchange(node->has_lost_writes, false)) bridge.recorder_.node_changed(*node);
    bridge.recorder_.changes_completed(request.graph(), *node);
  }
  TRY_VOID(bridge.sync_errors_.take(file));
  return written;
}

/// Sends a write that has bypassed the page cache, and does what the kernel would do after any
/// other write: it keeps the pages current, and syncs the file for O_SYNC and O_DSYNC. Suspends.
Result<Write::Reply> write_directly(Request& request, fuse_ino_t id, Write& op, const IoBuf& data,
                                    const fuse_file_info& info) {
  const std::uint64_t offset = op.offset;
  Result<Write::Reply> reply = Write::Reply{};
  {
    const DirectWrites::Entry in_progress(request.bridge().direct_writes_, id, offset,
                                          data.bytes());
    reply = request.send(op);
    request.bridge().drop_written_pages(id, offset, data.size());
  }
  // The translators make a write durable by its flags alone, which is enough for an append and for
  // a mount that never writes through the page cache.
  if (reply && !is_direct_mount(request) && (info.flags & (O_DSYNC | O_APPEND)) == O_DSYNC)
    TRY_VOID(sync_file(request, &info, (info.flags & O_SYNC) != O_SYNC));
  return reply;
}

/// Translators and bricks append if the fd was opened with O_APPEND. But fcntl can change that
/// flag, and the pages of a mapping are never appended. Such a write gets a second fd.
/// Suspends; cost 0 for other writes, and 2 round trips to open the fd
Result<Void> match_append_flag(Request& request, const fuse_file_info& info, Write& op) {
  const int wanted =
      info.writepage ? 0 : flags_for_bricks(request.options(), info.flags) & O_APPEND;
  const FdPtr first = op.fd;
  if ((first->flags() & O_APPEND) == wanted) return Void{};
  Bridge& bridge = request.bridge();
  Handle& handle = *bridge.find_handle(info.fh);  // the kernel releases it only after its writes
  Result<FdPtr> other = handle.fd == first ? handle.other_fd : FdPtr();
  const FdPtr second =
      *other ? *other : FdPtr(new Fd(first->inode(), first->flags() ^ O_APPEND, first->pid()));
  front::take_over_lost_writes(*first, *second);
  if (!*other) other = front::open_again(request.graph(), second);
  // WORM permits no second writer, and older bricks cannot open a deleted file again. The kernel
  // has put the end of the file into the offset.
  if (wanted != 0 && !other && (is_gone(other) || other.error() == Errno::rofs)) return Void{};
  TRY(op.fd, std::move(other));
  if (handle.fd == first && !bridge.switching_) handle.other_fd = op.fd;
  // Close and fsync use the first fd, so this write must not be buffered.
  op.xdata.set_uint(keys::write_update_atomic, 1);
  if (bridge.locks_of(handle).empty()) return Void{};
  // The locks belong to the first fd. After this check, no new connection may carry the write.
  Lk probe = lock_probe(first);
  TRY_VOID(request.send(probe));
  request.call().locks_since = bridge.lane_.now();
  return Void{};
}

/// Returns the number of bytes that were written. Suspends.
Result<std::size_t> write(Request& request, fuse_ino_t id, const IoBuf& bytes, std::uint64_t offset,
                          const fuse_file_info* info) {
  if (info->lock_owner != 0) request.set_lock_owner(info->lock_owner);
  TRY(FdPtr fd, request.fd(info));
  TRY_VOID(request.drop_setid(id));
  Write op{.fd = std::move(fd),
           .offset = offset,
           .flag = static_cast<std::uint32_t>(info->flags),
           .data = Payload(bytes)};
  TRY_VOID(match_append_flag(request, *info, op));
  if (Node* node = request.bridge().nodes_.find(id); node && info->writepage)
    request.bridge().shared_mappings_.pages_written(request.graph(), *node);
  if (info->writepage) request.bridge().direct_writes_.copy_into(id, op.offset, bytes.bytes());
  const Handle* handle = request.bridge().find_handle(info->fh);
  const bool is_direct =
      !info->writepage && (is_direct_mount(request) || (handle && handle->writes_directly));
  if (Node* node = request.bridge().nodes_.find(id); node && !is_direct)
    node->may_have_pages = true;
  TRY(Write::Reply reply,
      is_direct ? write_directly(request, id, op, bytes, *info) : request.send(op));
  // The kernel ignores the count of a write-back, and would mark all of its pages clean.
  if (info->writepage && reply.written < bytes.size())
    return fail(
        Errno::io, "fuse",
        "a brick has written only some of the dirty pages; check its disk and its free space");
  if (info->writepage) TRY_VOID(flush_if_closed(request, *info));
  if (Node* node = request.bridge().nodes_.find(id)) {
    node->stat.size = std::max(node->stat.size, offset + reply.written);
    request.bridge().recorder_.change_acknowledged(request.graph(), *node);
  }
  return reply.written;
}

/// Writes the acknowledged `first` part of an append, followed by `rest`. Returns the bytes of
/// `rest` that were written. Suspends.
Result<std::size_t> write_joined(Request& request, const SplitAppends::Part& first,
                                 std::string_view rest, std::uint64_t offset,
                                 const fuse_file_info* info) {
  const IoBuf joined = IoBuf::copy_of(std::string(first.data.text()).append(rest));
  const Result<std::size_t> written = write(request, first.node, joined, offset, info);
  if (written && *written >= first.data.size()) return *written - first.data.size();
  const Error error =
      written ? Error(Errno::nospc, "fuse", "the write was short") : written.error();
  Bridge& bridge = request.bridge();
  bridge.log_.warning("an append that was acknowledged has failed: {}", describe(error));
  Handle& handle = *bridge.find_handle(first.handle);  // its release waits for the part
  handle.write_error = error.code;
  if (handle.fd) front::fail_writes(*handle.fd, error);
  bridge.recorder_.handle_changed(handle);
  return std::unexpected(error);
}

/// Whether a write is an append through the page cache. See SplitAppends.
bool appends_through_pages(Request& request, const fuse_file_info& info) {
  const Handle* handle = request.bridge().find_handle(info.fh);
  return !info.writepage && (flags_for_bricks(request.options(), info.flags) & O_APPEND) != 0 &&
         !is_direct_mount(request) && handle && !handle->writes_directly;
}

/// Acknowledges a write that may be the first part of an append, and sends it unless the remainder
/// arrives. Returns false, without a reply, if writes already fail. Suspends.
bool defer_append(Request& request, fuse_ino_t id, const IoBuf& bytes, std::uint64_t offset,
                  const fuse_file_info* info) {
  Bridge& bridge = request.bridge();
  const Handle& handle = *bridge.find_handle(info->fh);
  if (handle.broken != Errno::ok || front::has_lost_writes(*handle.fd)) return false;
  const auto part =
      std::make_shared<SplitAppends::Part>(bridge.split_appends_, id, info->fh, bytes);
  if (Node* node = bridge.nodes_.find(id))
    bridge.recorder_.change_acknowledged(request.graph(), *node);
  request.with([&](fuse_req_t raw) { fuse_reply_write(raw, bytes.size()); });
  if (!bridge.split_appends_.await_remainder(*part, bridge.lane_.now()))
    (void)write_joined(request, *part, {}, offset, info);  // the handle keeps the error
  return true;
}

/// The payload refers to the buffer into which the request was read, so the data is not copied.
void write_received(fuse_req_t raw, fuse_ino_t id, const char* data, std::size_t size,
                    off_t position, fuse_file_info* info) {
  Request request(raw);
  const IoBuf& received = request.received();
  const IoBuf bytes = received.slice(
      static_cast<std::size_t>(reinterpret_cast<const std::byte*>(data) - received.data()), size);
  const auto offset = static_cast<std::uint64_t>(position);
  std::shared_ptr<SplitAppends::Part> first;
  if (appends_through_pages(request, *info)) {
    first = request.bridge().split_appends_.take(info->fh);
    if (!first && SplitAppends::may_be_continued(offset, size) &&
        defer_append(request, id, bytes, offset, info))
      return;
  }
  const Result<std::size_t> outcome =
      first ? write_joined(request, *first, bytes.text(),
                           offset - std::min<std::uint64_t>(offset, first->data.size()), info)
            : write(request, id, bytes, offset, info);
  if (outcome) return request.with([&](fuse_req_t reply) { fuse_reply_write(reply, *outcome); });
  // A client that takes the mount over after a crash must know of the loss too.
  if (const Handle* handle = request.bridge().find_handle(info->fh);
      handle && front::has_lost_writes(*handle->fd))
    request.bridge().recorder_.handle_changed(*handle);
  request.fail(outcome.error().code);
}

Result<Void> flush(Request& request, fuse_ino_t id, fuse_file_info* info) {
  if (request.lacks_handle(info)) return fail(Errno::nosys);  // the kernel then never asks again
  request.set_lock_owner(info->lock_owner);
  // A file that is not open at the bricks has neither buffered writes nor locks.
  if (const Handle* waiting = request.bridge().find_handle(info->fh);
      waiting && waiting->awaits_brick) {
    request.fail(waiting->write_error);
    return Void{};
  }
  TRY(FdPtr fd, request.fd(info));
  Handle& handle = *request.bridge().find_handle(info->fh);
  if (!std::exchange(handle.was_flushed, true)) request.bridge().recorder_.handle_changed(handle);
  Node* node = request.bridge().nodes_.find(id);
  const bool has_locks = node && node->locks && node->locks->has_owner(request.call().lk_owner);
  // A flush reports write errors and releases locks. An unlocked read-only file has neither.
  if ((fd->flags() & O_ACCMODE) == O_RDONLY && !has_locks) {
    if (request.bridge().locks_of(handle).empty()) {
      request.done();
      return Void{};
    }
    // The close may be the only call through which the holder of an flock learns of its loss. The
    // flush then tells the bricks that the release of that lock may follow.
    Lk probe = lock_probe(fd);
    TRY_VOID(request.send(probe));
  }
  struct Interrupt {
    Fiber& fiber;
    bool came = false;
  } interrupt{.fiber = this_fiber::get()};
  if (request.options().flush_handle_interrupt)
    fuse_req_interrupt_func(
        request.raw(),
        [](fuse_req_t, void* data) {
          auto* self = static_cast<Interrupt*>(data);
          self->came = true;
          self->fiber.request_cancel();
        },
        &interrupt);
  if (has_locks) forget_locks(request.bridge(), *node, request.call().lk_owner);
  const InodePtr written = front::lost_writes::is_writer(fd) ? fd->inode() : InodePtr();
  const Result<Flush::Reply> outcome = send_flush(request, std::move(fd));
  fuse_req_interrupt_func(request.raw(), nullptr, nullptr);
  if (has_locks) request.bridge().shared_mappings_.update(request.graph(), id);
  if (!outcome) return fail(interrupt.came ? Errno::intr : outcome.error().code);
  if (node = request.bridge().nodes_.find(id); node)
    request.bridge().recorder_.changes_completed(request.graph(), *node);
  if (written)
    TRY_VOID(front::report_closed_files(request.graph(), *written,
                                        static_cast<std::int32_t>(request.thread()),
                                        request.bridge().log_));
  // Every close reports the error, because a child process may close the file first.
  const Handle* flushed = request.bridge().find_handle(info->fh);
  request.fail(flushed ? flushed->write_error : Errno::ok);
  return Void{};
}

Result<Void> release(Request& request, fuse_ino_t id, fuse_file_info* info) {
  flush_for_nfs(request, *info);
  Node* node = request.bridge().nodes_.find(id);
  request.set_lock_owner(info->lock_owner);
  const LkOwner& owner = request.call().lk_owner;
  if (info->flock_release && node && node->locks && node->locks->has_owner(owner)) {
    forget_locks(request.bridge(), *node, owner);
    if (auto fd = request.fd(info)) {
      Lk op{.fd = *std::move(fd), .cmd = LockCmd::setlk};
      op.flock = {.type = Flock::unlock, .lk_owner = owner};
      // The kernel ignores the result, and the brick drops the lock with the fd in any case.
      (void)request.send(op);
    }
  }
  request.bridge().shared_mappings_.update(request.graph(), id, info->fh);
  // The reply comes first. Otherwise the kernel could resend the request after a crash, when the
  // number belongs to another file.
  request.done();
  request.bridge().drop_handle(info->fh);
  return Void{};
}

Result<Void> fsync(Request& request, fuse_ino_t, int datasync, fuse_file_info* info) {
  if (!request.lacks_handle(info)) TRY_VOID(sync_file(request, info, datasync != 0));
  request.done();
  return Void{};
}

}  // namespace

void add_file_operations(fuse_lowlevel_ops& ops) {
  add_open_operation(ops);
  ops.read = operation<&read>;
  ops.write = &write_received;
  ops.flush = operation<&flush>;
  ops.release = operation<&release>;
  ops.fsync = operation<&fsync>;
}

}  // namespace ashlar::fuse
