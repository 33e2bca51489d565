// The steps that a successor and a predecessor that continues have in common.
#include "xlators/mount/fuse/restart/reopen.h"

#include <fcntl.h>

#include "protocol/caller_flags.h"
#include "xlators/mount/front/handover.h"
#include "xlators/mount/front/lost_writes.h"
#include "xlators/mount/fuse/bridge.h"

namespace ashlar::fuse {

void run_in_parallel(std::size_t count, const std::function<void(std::size_t)>& work) {
  constexpr std::size_t fibers_max = 64;
  std::size_t next = 0;
  Nursery fibers;
  for (std::size_t started = 0; started < std::min(count, fibers_max); ++started)
    fibers.spawn([&] {
      while (next < count) work(next++);
    });
  fibers.join();
}

Result<FdPtr> reopen(Bridge& bridge, const FdPtr& old, bool is_dir) {
  Call call = caller_flags::for_housekeeping({.pid = old->pid()});
  TRY(FdPtr fd,
      front::open_by_gfid(*bridge.graph_->graph, call, old->inode(), old->flags(), is_dir));
  front::take_over_lost_writes(*old, *fd);
  return fd;
}

/// A brick may not have noticed yet that the process which had the locks has ended.
Result<Void> restore_locks(Bridge& bridge, const Handle& handle, const std::string& lockinfo,
                           bool follows_crash) {
  constexpr Nanos retry_time = std::chrono::seconds(1), interval = std::chrono::milliseconds(20);
  Graph& graph = *bridge.graph_->graph;
  front::move_locks_to(graph, handle.fd, lockinfo, bridge.log_);
  const Nanos end = bridge.lane_.now() + retry_time;
  for (const front::LockRecord& record : bridge.locks_of(handle)) {
    Result<Void> taken = front::reclaim_lock(graph, handle.fd, record, follows_crash);
    while (!taken && taken.error() == Errno::again && bridge.lane_.now() < end &&
           this_fiber::sleep_for(interval) != Wake::canceled)
      taken = front::reclaim_lock(graph, handle.fd, record, follows_crash);
    if (!taken)
      return fail(taken.error().code, "fuse",
                  fmt::format("cannot reclaim a lock: {}", describe(taken.error())));
  }
  return Void{};
}

void break_handle(Bridge& bridge, Handle& handle, const Error& why) {
  handle.broken = why.code;
  bridge.log_.error("a descriptor of <gfid:{}> fails with \"{}\" after the restart: {}",
                    handle.fd->gfid().text(), describe(handle.refusal()), describe(why));
  handle.fd = FdPtr(new Fd(handle.fd->inode(), handle.fd->flags(), handle.fd->pid()));
  bridge.drop_locks_of(handle);
  bridge.recorder_.handle_changed(handle);
}

}  // namespace ashlar::fuse
