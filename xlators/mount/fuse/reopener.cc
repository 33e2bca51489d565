// Opens the files of handles that await their bricks, on demand and once a second.
#include "xlators/mount/fuse/reopener.h"

#include <utility>
#include <vector>

#include "protocol/fops/gone.h"
#include "xlators/mount/front/handover.h"
#include "xlators/mount/fuse/bridge.h"
#include "xlators/mount/fuse/restart/reopen.h"

namespace ashlar::fuse {

void Reopener::reopen_now(Graph& graph, std::uint64_t handle) {
  const FdPtr old = bridge_.find_handle(handle)->fd;
  // A graph switch has moved the handle, and this request completes on the old graph.
  if (&old->inode()->table() != &graph.inodes()) return;
  record(handle, old, front::open_again(graph, old));
}

void Reopener::start() {
  if (std::exchange(is_running_, true)) return;
  background_.spawn([this] {
    run();
    is_running_ = false;
  });
}

void Reopener::run() {
  for (;;) {
    std::vector<std::pair<std::uint64_t, FdPtr>> waiting;
    bridge_.for_each_handle([&](const Handle& handle) {
      if (handle.awaits_brick) waiting.emplace_back(handle.id, handle.fd);
    });
    if (waiting.empty()) return;
    if (!bridge_.graph_change_.is_locked()) {
      GraphUse& use = *bridge_.graph_;
      ++use.in_flight;
      run_in_parallel(waiting.size(), [&](std::size_t index) {
        const auto& [id, old] = waiting[index];
        if (&use != bridge_.graph_.get() || background_.is_closing()) return;
        const Result<FdPtr> opened = front::open_again(*use.graph, old);
        if (!bridge_.graph_change_.is_locked()) record(id, old, opened);
      });
      use.left();
    }
    waiting.clear();  // a graph switch may stop the graph of these fds
    if (this_fiber::sleep_for(front::reopen_interval) == Wake::canceled) return;
  }
}

/// Does nothing if the handle has been closed, reopened or moved to another graph meanwhile.
void Reopener::record(std::uint64_t id, const FdPtr& old, const Result<FdPtr>& opened) {
  Handle* handle = bridge_.find_handle(id);
  if (handle == nullptr || handle->fd != old || (!opened && !is_gone(opened))) return;
  if (opened) handle->fd = *opened;
  handle->broken = opened ? Errno::ok : opened.error().code;
  handle->awaits_brick = false;
  bridge_.recorder_.handle_changed(*handle);
}

}  // namespace ashlar::fuse
