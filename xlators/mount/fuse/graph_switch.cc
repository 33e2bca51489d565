// Attaches the mount to its first graph, and switches it to another while files are open.
#include <mutex>
#include <span>

#include "core/sync.h"
#include "core/text/text_parts.h"
#include "xlators/mount/front/handover.h"
#include "xlators/mount/fuse/bridge.h"
#include "xlators/mount/fuse/request.h"

namespace ashlar::fuse {
Result<InodePtr> Bridge::find_root(Graph& graph) {
  Call call;
  InodePtr root = graph.inodes().root();
  Lookup lookup{.loc = Loc::of(root)};
  TRY_VOID(graph.top().fop(call, lookup));
  for (const std::string_view name : nonempty_parts(options_.subdir, '/')) {
    Lookup step{.loc = Loc::of(root, name)};
    auto found = graph.top().fop(call, step);
    if (!found)
      return fail(found.error().code, "fuse",
                  fmt::format("cannot mount subdirectory {}: {} is not in the volume",
                              options_.subdir, name));
    if (!found->stat.is_dir())
      return fail(Errno::notdir, "fuse",
                  fmt::format("cannot mount {}: it is not a directory", options_.subdir));
    root = graph.inodes().intern(found->stat);
  }
  return root;
}

Result<Void> Bridge::use(Graph& graph) {
  TRY(InodePtr root, find_root(graph));
  next_graph_ = &graph;
  inodes_ = &graph.inodes();
  nodes_.set_root(std::move(root));
  graph_ = std::make_unique<GraphUse>();
  graph_->graph = &graph;
  recorder_.follow_options(graph);
  return Void{};
}

Result<Void> Bridge::switch_to(Graph& next) {
  TRY(InodePtr root, find_root(next));
  Shield shield;  // a switch must not stop halfway
  const std::lock_guard turn(graph_change_);
  if (pause_.is_handed_over())
    return fail(Errno::canceled, "fuse", "another process has taken the mount over");
  recorder_.follow_options(next);
  constexpr Nanos write_back_max = std::chrono::minutes(2);
  // catch_up() returns the lock delegations, which wait for their write-backs without a limit.
  mapped_writes_.complete(lane_.now() + write_back_max, never);
  switching_ = true;
  for (WaitingLock& waiting : waiting_locks_) {
    waiting.moved = true;
    waiting.fiber->request_cancel();
  }
  Graph& from = *graph_->graph;
  // Requests in flight and acknowledged writes must not be reordered after requests on the new
  // graph. The wait is bounded, so that an unresponsive brick does not stall the mount.
  graph_->wait_unused(lane_.now() + front::switch_timeout);
  from.catch_up();
  lock_requests_.wait_for_all();
  // The old table would otherwise drop most of these inodes, and their ledgers with them.
  std::vector<InodePtr> old_inodes;
  nodes_.for_each([&](Node& node) { old_inodes.push_back(node.inode); });
  move_nodes(next, root);
  // A RELEASE that is still in flight can drop a handle, and an OPEN can reuse its id.
  std::vector<std::pair<std::uint64_t, FdPtr>> open;
  for (auto& handle : handles_)
    if (handle && &handle->fd->inode()->table() != inodes_)
      open.emplace_back(handle->id, handle->fd);
  constexpr std::size_t at_once = 64;
  for (std::size_t start = 0; start < open.size(); start += at_once) {
    const std::size_t count = std::min(open.size() - start, at_once);
    parallel(std::span(open).subspan(start, count), [&](const auto& one) {
      Handle* handle = find_handle(one.first);
      if (handle && handle->fd == one.second) move_handle(from, *handle);
      return true;
    });
  }
  open.clear();
  front::take_over_ledgers(from, next);
  old_inodes.clear();
  front::keep_failed_changes(from, sync_errors_);
  std::unique_ptr<GraphUse> old = std::move(graph_);
  graph_ = std::make_unique<GraphUse>();
  graph_->graph = &next;
  switching_ = false;
  held_until_ = Nanos(0);
  switched_.notify_all();
  forget_attributes();
  old->wait_unused();
  listings_.close_fds(from);
  front::keep_failed_changes(from, sync_errors_);  // those of requests that were still in flight
  log_.info("switched to graph {}", next.id());
  return Void{};
}

void Bridge::move_nodes(Graph& next, const InodePtr& root) {
  next_graph_ = &next;
  inodes_ = &next.inodes();
  nodes_.for_each([&](Node& node) {
    if (!node.inode || node.id == NodeTable::root_id) return;
    node.inode = inodes_->intern(node.inode->gfid(), node.inode->type());
    node.is_resolved = false;
  });
  nodes_.set_root(root);
}

void Bridge::move_handle(Graph& from, Handle& handle) {
  const FdPtr old = handle.fd;
  const std::uint64_t id = handle.id;
  handle.other_fd = {};
  if (handle.broken == Errno::ok) {
    front::Handover handover(from, *next_graph_, sync_errors_, log_);
    Result<FdPtr> fd = handover.file(old, handle.is_dir, locks_of(handle));
    if (find_handle(id) != &handle || handle.fd != old) return;  // released meanwhile
    if (handover.has_lost_writes()) {
      handle.write_error = Errno::io;
      recorder_.handle_changed(handle);
    }
    if (fd) {
      handle.fd = *std::move(fd);
      return;
    }
    handle.broken = fd.error().code;
    handle.awaits_brick = handover.awaits_brick();
    drop_locks_of(handle);
    recorder_.handle_changed(handle);
  }
  handle.fd = front::unopened_fd(*next_graph_, *old);
  if (handle.awaits_brick) reopener_.start();
}

}  // namespace ashlar::fuse
