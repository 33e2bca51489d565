// Restores the nodes, handles and locks of a mount, and reports the writes that a crash has lost.
#include "xlators/mount/fuse/restart/takeover.h"

#include <fcntl.h>

#include "protocol/caller_flags.h"
#include "protocol/fops/gone.h"
#include "protocol/mount/state_directory.h"
#include "protocol/mount/successor.h"
#include "xlators/mount/front/handover.h"
#include "xlators/mount/front/lost_writes.h"
#include "xlators/mount/fuse/bridge.h"
#include "xlators/mount/fuse/restart/device.h"
#include "xlators/mount/fuse/restart/graph_options.h"
#include "xlators/mount/fuse/restart/reopen.h"
#include "xlators/mount/fuse/restart/stop_state.h"

namespace ashlar::fuse {

Takeover::Takeover(Bridge& bridge) : bridge_(bridge) {}
Takeover::~Takeover() = default;

Result<Void> Takeover::prepare(const Inheritance& inheritance) {
  inheritance_ = inheritance;
  const int directory = inheritance.directory;
  TRY(const TableContents table, offload([&] { return read_table(directory); }));
  is_held_ = (table.header.flags & TableHeader::is_held) != 0;
  bridge_.recorder_.set_flag(TableHeader::is_held, is_held_);
  if ((table.header.flags & TableHeader::is_stopped) != 0) {
    TRY(StopState stop, offload([&] { return read_stop_state(directory); }));
    std::ranges::sort(stop.lockinfo);
    stop_ = std::make_unique<StopState>(std::move(stop));
  } else if ((table.header.flags & TableHeader::may_lose_closed_files) != 0) {
    return fail(mount_control::not_resumable, "fuse",
                "the client has crashed with write delegations or performance.flush-behind, and "
                "may have lost changes that no open file could report; unmount the volume and "
                "mount it again");
  }
  TRY_VOID(adopt_device());
  TRY_VOID(restore_nodes(table));
  restore_handles(table);
  restore_details();
  if (!stop_) report_lost_writes(table);
  // The predecessor loses nothing by a failure until the first lock moves, so the locks come last.
  TRY_VOID(for_each_working_handle(&Takeover::reopen_file));
  TRY_VOID(for_each_working_handle(&Takeover::acquire_locks));
  return stop_ ? Void{} : for_each_working_handle(&Takeover::return_lock_delegation);
}

/// The requests that a client has left unanswered can only be answered through its own open file.
/// After a crash without resending, the descriptor is a holder's clone, whose requests would not
/// fail at the next crash.
Result<Void> Takeover::adopt_device() {
  Descriptor clone;
  if (!stop_ && !(bridge_.options_.uses_resend && can_resend(inheritance_.handshake))) {
    TRY(clone, clone_device(inheritance_.device));
  }
  const int fd = ::fcntl(clone ? clone.get() : inheritance_.device, F_DUPFD_CLOEXEC, 0);
  if (fd < 0) return fail(last_errno(), "fuse", "cannot copy the descriptor of /dev/fuse");
  return bridge_.adopt(fd, inheritance_.handshake);
}

Result<Void> Takeover::restore_nodes(const TableContents& table) {
  NodeTable& nodes = bridge_.nodes_;
  for (const NodeRow& row : table.nodes) {
    if (row.id == NodeTable::root_id) {
      if (row.gfid == nodes.find(row.id)->inode->gfid()) continue;
      return fail(mount_control::not_resumable, "fuse",
                  "the mounted directory has been replaced by another one of the same name; "
                  "unmount the volume and mount it again");
    }
    InodePtr inode;
    if ((row.flags & NodeRow::is_aux_dir) == 0)
      inode = bridge_.inodes_->intern(row.gfid, static_cast<std::uint32_t>(row.type));
    Node& node = nodes.restore(row.id, inode, (row.flags & NodeRow::is_root_alias) != 0);
    node.generation = row.generation;
    node.nlookup = row.nlookup;
    node.has_setid = (row.flags & NodeRow::has_setid) != 0;
    node.has_lost_writes = (row.flags & NodeRow::has_lost_writes) != 0;
    node.may_have_pages = node.has_new_size = !node.is_dir();
    node.is_resolved = false;
  }
  nodes.end_restore(table.header.generation);
  return Void{};
}

/// Each handle gets an fd that no translator knows, until its file is opened.
void Takeover::restore_handles(const TableContents& table) {
  std::vector<Handle> handles;
  for (const HandleRow& row : table.handles) {
    const Node* node = bridge_.nodes_.find(row.node);
    if (!node || !node->inode) continue;
    handles.push_back({.id = row.id,
                       .node = row.node,
                       .fd = FdPtr(new Fd(node->inode, row.open_flags, row.pid)),
                       .is_dir = (row.flags & HandleRow::is_dir) != 0,
                       .was_flushed = (row.flags & HandleRow::was_flushed) != 0,
                       .writes_directly = (row.flags & HandleRow::writes_directly) != 0,
                       .broken = row.broken,
                       .has_lost_writes = (row.flags & HandleRow::has_lost_writes) != 0,
                       .awaits_brick = (row.flags & HandleRow::awaits_brick) != 0,
                       .write_error = row.write_error});
    if (row.write_error != Errno::ok)
      front::fail_writes(*handles.back().fd,
                         Error(row.write_error, "fuse", "earlier writes have failed"));
  }
  bridge_.restore_handles(std::move(handles));
  for (const LockRow& row : table.locks) {
    const Handle* handle = bridge_.find_handle(row.handle);
    if (!handle || handle->node != row.node || handle->broken != Errno::ok) continue;
    Node& node = *bridge_.nodes_.find(row.node);
    if (!node.locks) node.locks = std::make_unique<front::LockRecords>();
    node.locks->set({.owner = LkOwner::from_number(row.owner),
                     .handle = row.handle,
                     .type = row.type,
                     .start = row.start,
                     .end = row.end,
                     .pid = static_cast<std::uint32_t>(row.pid)});
    node.was_locked = true;
  }
}

void Takeover::restore_details() {
  if (!stop_) return bridge_.meta_.renumber(bridge_.lane_.random());
  for (const StopState::NodeDetails& details : stop_->nodes) {
    Node* node = bridge_.nodes_.find(details.id);
    if (!node) continue;
    if (details.name.parent != 0)
      bridge_.nodes_.place(*node, details.name.parent, details.name.name);
    node->stat = details.stat;
    node->was_locked = details.was_locked;
  }
  for (const auto& [file, code] : stop_->sync_errors) bridge_.sync_errors_.record(file, code);
  bridge_.meta_.restore(stop_->meta);
}

/// One error would not be enough for the open handles: a program that went on appending would leave
/// a gap in its file.
void Takeover::report_lost_writes(const TableContents& table) {
  std::unordered_set<std::uint64_t> dirty;
  for (const NodeRow& row : table.nodes) {
    Node& node = *bridge_.nodes_.find(row.id);
    if ((row.flags & NodeRow::is_dirty) != 0) {
      dirty.insert(node.id);
      nodes_with_lost_writes_.push_back(node.id);
      node.has_lost_writes = true;
    }
    if (node.has_lost_writes) bridge_.sync_errors_.record(row.gfid, Errno::io);
  }
  bridge_.for_each_handle([&](Handle& handle) {
    if (!dirty.contains(handle.node)) return;
    handle.has_lost_writes = true;
    handle.awaits_brick = false;
    break_handle(bridge_, handle,
                 Error(Errno::io, "fuse", "the crash may have lost acknowledged changes"));
  });
}

/// A planned restart fails instead of losing a file that still exists, since the predecessor can
/// continue. Suspends.
Result<Void> Takeover::for_each_working_handle(Result<Void> (Takeover::*step)(Handle&)) {
  std::vector<Handle*> handles;
  bridge_.for_each_handle([&](Handle& handle) {
    if (handle.broken == Errno::ok) handles.push_back(&handle);
  });
  Result<Void> outcome;
  run_in_parallel(handles.size(), [&](std::size_t index) {
    Handle& handle = *handles[index];
    if (!outcome) return;
    const Result<Void> done = (this->*step)(handle);
    if (done) return;
    if (inheritance_.is_planned && !is_gone(done)) {
      outcome = fail(done.error().code, "fuse",
                     fmt::format("the open file <gfid:{}> would be lost: {}; close it or bring its "
                                 "bricks back, and try again",
                                 handle.fd->gfid().text(), describe(done.error())));
      return;
    }
    handle.awaits_brick = front::is_outage(done.error()) && bridge_.locks_of(handle).empty();
    break_handle(bridge_, handle, done.error());
  });
  return outcome;
}

Result<Void> Takeover::reopen_file(Handle& handle) {
  TRY(FdPtr fd, reopen(bridge_, handle.fd, handle.is_dir));
  handle.fd = std::move(fd);
  // The ledger has ended with the crashed process, so nothing would report a later loss.
  if (!stop_ && front::lost_writes::is_writer(handle.fd))
    if (const Result<Void> synced = front::sync_for_handover(*bridge_.graph_->graph, handle.fd);
        !synced)
      front::fail_writes(*handle.fd, synced.error());
  return Void{};
}

Result<Void> Takeover::acquire_locks(Handle& handle) {
  if (bridge_.locks_of(handle).empty()) return Void{};
  if (!inheritance_.is_planned && has_strict_locks(bridge_.graph_->graph->spec()))
    return fail(Errno::nolck, "fuse", "its locks were released, and client.strict-locks is on");
  std::string lockinfo;
  if (inheritance_.is_planned && stop_) {
    const auto found = std::ranges::lower_bound(stop_->lockinfo, std::pair(handle.id, lockinfo));
    if (found != stop_->lockinfo.end() && found->first == handle.id) lockinfo = found->second;
  }
  return restore_locks(bridge_, handle, lockinfo, !inheritance_.is_planned);
}

/// The bricks keep a crashed client's delegation of POSIX locks, which excludes all other clients.
/// Its locks have been reclaimed by now. Suspends.
Result<Void> Takeover::return_lock_delegation(Handle& handle) {
  if (handle.is_dir) return Void{};
  Call call = caller_flags::for_housekeeping({.pid = handle.fd->pid()});
  call.lk_owner = LkOwner::from_number(1);  // the kernel gives no program this owner
  Lk op{.fd = handle.fd, .cmd = LockCmd::setlk, .flock = {.type = Flock::unlock}};
  op.xdata.set_int(lock_delegation::hand_back, 1);
  // A brick that misses the request ends the delegation when its time is up.
  (void)bridge_.graph_->graph->top().fop(call, op);
  return Void{};
}

Result<Void> Takeover::complete() {
  // The predecessor's table must be gone before the first request changes what it describes.
  const int directory = inheritance_.directory;
  if (is_held_)
    if (const Result<Void> started = bridge_.recorder_.start(directory); !started)
      bridge_.log_.error("the mount cannot be resumed after a crash: {}",
                         describe(started.error()));
  if (!bridge_.recorder_.is_recording() && ::unlinkat(directory, mount_control::table_file, 0) != 0)
    return fail(last_errno(), "fuse", "cannot remove the table of the previous client");
  ::unlinkat(directory, mount_control::stop_file, 0);  // no table refers to it any more
  if (!stop_) {
    if (bridge_.uses_resend()) TRY_VOID(request_resend(bridge_.device()));
    bridge_.cache_.assume_unknown_names();
  }
  const StopState stop = stop_ ? std::move(*stop_) : StopState{};
  stop_.reset();
  bridge_.cache_.restore(bridge_.nodes_, stop.cached_names);
  bridge_.retries_.restore(stop.retries);
  bridge_.begin_serving(inheritance_.mount_point, stop.requests);
  for (const std::uint64_t node : std::exchange(nodes_with_lost_writes_, {}))
    bridge_.invalidator_.data(node);
  for (const Invalidator::Item& item : stop.invalidations) bridge_.invalidator_.add(item);
  bridge_.forget_attributes();  // the bricks have sent no upcalls meanwhile
  bridge_.reopener_.start();
  return Void{};
}

}  // namespace ashlar::fuse
