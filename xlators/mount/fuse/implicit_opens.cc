// Opens the files of an immutable mount on demand, and closes them when they are idle.
#include "xlators/mount/fuse/implicit_opens.h"

#include <fcntl.h>

#include <chrono>

#include "xlators/mount/fuse/request.h"

namespace ashlar::fuse {
namespace {

constexpr std::size_t implicit_opens_max = 1024;
constexpr Nanos implicit_open_idle_time = std::chrono::seconds(2);

}  // namespace

Result<FdPtr> ImplicitOpens::fd_for(Request& request, std::uint64_t node) {
  TRY(const InodePtr inode, request.inode(node));
  if (const auto found = kept_.find({inode->gfid(), request.call().uid}); found != kept_.end()) {
    found->second.last_use = bridge_.lane_.now();
    fuse_file_info info{};
    info.fh = found->second.handle;
    if (Result<FdPtr> fd = request.fd(&info)) return fd;
  }
  // The kernel has checked the process that opened the file, which need not be the one that reads.
  request.caller().rely_on_kernel();
  Open op{.loc = Loc::of(inode), .flags = O_RDONLY};
  Result<Open::Reply> opened = request.send(op);
  if (opened) return std::move(opened->fd);
  if (!is_gone(opened)) return std::unexpected(std::move(opened).error());
  if (const Node* gone = bridge_.nodes_.find(node); gone && gone->parent != 0)
    bridge_.invalidator_.entry_timeout(gone->parent, gone->name);
  return fail(Errno::stale);
}

void ImplicitOpens::keep(Request& request, const FdPtr& fd) {
  const Key key{fd->gfid(), request.call().uid};
  if (kept_.contains(key) || kept_.size() >= implicit_opens_max) return;
  // The handle belongs to no node, because the kernel may forget the node at any time.
  const std::uint64_t handle = bridge_.add_handle(0, fd, false, request.graph()).id;
  if (!kept_.try_emplace(key, Kept{.handle = handle, .last_use = bridge_.lane_.now()}).second)
    return bridge_.drop_handle(handle);
  if (!std::exchange(has_timer_, true)) nursery_.spawn([this] { close_idle(); });
}

/// A graph switch holds pointers to the handles, so none is dropped meanwhile.
void ImplicitOpens::drop(Request& request, const FdPtr& fd) {
  if (bridge_.switching_) return;
  if (const auto kept = kept_.extract({fd->gfid(), request.call().uid}))
    bridge_.drop_handle(kept.mapped().handle);
}

void ImplicitOpens::close_idle() {
  while (!kept_.empty() && this_fiber::sleep_for(implicit_open_idle_time / 2) != Wake::canceled) {
    if (bridge_.switching_) continue;
    std::erase_if(kept_, [this](const auto& one) {
      const bool is_idle = bridge_.lane_.now() - one.second.last_use >= implicit_open_idle_time;
      if (is_idle) bridge_.drop_handle(one.second.handle);
      return is_idle;
    });
  }
  has_timer_ = false;
}

void ImplicitOpens::close() {
  nursery_.close();
  kept_.clear();
}

}  // namespace ashlar::fuse
