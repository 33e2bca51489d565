// Defers opens, and completes them when the bricks have to know of them.
#include "deferred_opens.h"

#include <fcntl.h>

#include <algorithm>
#include <mutex>
#include <utility>

#include "core/runtime/reached.h"
#include "protocol/caller_flags.h"
#include "protocol/cluster/directory_sync.h"
#include "protocol/fops/gone.h"

namespace ashlar::delegation {

DeferredFd::~DeferredFd() {
  owner.unlist(*this);
  if (is_creator) owner.log_.file_closed(fd.gfid());
}

void DeferredOpens::enlist(DeferredFd& deferred) {
  deferred.opened_at = self_.lane().now();
  deferred.place = files_.insert(files_.end(), &deferred);
  if (!nursery_.is_closing() && !std::exchange(has_timer_, true))
    nursery_.spawn([this] { open_in_time(); });
}

void DeferredOpens::unlist(DeferredFd& deferred) {
  if (deferred.place) files_.erase(*deferred.place);
  deferred.place.reset();
}

FdPtr DeferredOpens::open_file(const InodePtr& inode, std::int32_t flags, std::int32_t pid,
                               const Gfid& parent) {
  FdPtr fd(new Fd(inode, flags, pid));
  DeferredFd& deferred = fd->slots().put(self_.index(), std::make_unique<DeferredFd>(*this, *fd));
  deferred.parent = parent;
  enlist(deferred);
  return fd;
}

FdPtr DeferredOpens::open_directory(const InodePtr& inode, std::int32_t pid, FdPtr real) {
  inode->set_type(S_IFDIR);
  FdPtr fd(new Fd(inode, O_DIRECTORY, pid));
  fd->slots().put(self_.index(), std::make_unique<DeferredFd>(*this, *fd)).real = std::move(real);
  return fd;
}

DeferredFd* DeferredOpens::find(const FdPtr& fd) const {
  return fd ? fd->slots().get<DeferredFd>(self_.index()) : nullptr;
}

bool DeferredOpens::is_unopened(const FdPtr& fd) const {
  const DeferredFd* deferred = find(fd);
  return deferred && !deferred->real;
}

/// The caller's permissions were checked when the open was deferred.
Result<FdPtr> DeferredOpens::real(const FdPtr& fd) {
  DeferredFd* deferred = find(fd);
  if (!deferred) return fd;
  const Shield shield;  // others may be waiting for this open
  const std::lock_guard turn(deferred->opening);
  if (deferred->real) return deferred->real;
  TRY_VOID(log_.wait_for(fd->gfid()));
  Call call = caller_flags::for_housekeeping({.pid = fd->pid()});
  if (fd->inode()->is_dir()) {
    Opendir op{.loc = Loc::of(fd->inode())};
    TRY(Opendir::Reply reply, self_.next(call, op));
    return deferred->real = std::move(reply.fd);
  }
  Open op{.loc = Loc::of(fd->inode()), .flags = fd->flags() & ~(O_CREAT | O_EXCL | O_TRUNC)};
  Result<Open::Reply> reply = self_.next(call, op);
  unlist(*deferred);
  if (!reply && !is_gone(reply.error())) {
    deferred->failure = reply.error().code;
    enlist(*deferred);
  }
  if (!reply) return std::unexpected(std::move(reply).error());
  return deferred->real = std::move(reply->fd);
}

/// The directory is opened beside the sync, so that the fd learns of later losses even if another
/// fd reports them first.
Result<Fsyncdir::Reply> DeferredOpens::sync_directory(Call& call, Fsyncdir op) {
  reached("delegations: a directory is synced before it is open");
  const FdPtr fd = op.fd;
  op.fd = directory_sync::fd_for_application(fd->inode());
  Nursery beside;
  beside.spawn([&] { (void)real(fd); });  // after a failure, the next fop on the fd tries again
  Result<Fsyncdir::Reply> reply = self_.next(call, op);
  beside.join();
  // A directory that has been removed has nothing to sync.
  if (!reply && is_gone(reply.error())) return Fsyncdir::Reply{};
  if (!reply) find(fd)->real = {};  // that fd would report the error a second time
  return reply;
}

/// After a failure, the next fop on the fd tries again and reports the error.
void DeferredOpens::open_all(const std::vector<FdPtr>& fds) {
  parallel(fds, [this](const FdPtr& fd) { return real(fd).has_value(); });
}

bool DeferredOpens::has_file(const Gfid& file) const {
  return std::ranges::any_of(files_, [&](const DeferredFd* one) { return one->fd.gfid() == file; });
}

bool DeferredOpens::has_files_in(const Gfid& directory) const {
  return std::ranges::find(files_, directory, &DeferredFd::parent) != files_.end();
}

void DeferredOpens::open_files_in(const Gfid& directory) {
  std::vector<FdPtr> fds;
  for (DeferredFd* deferred : files_)
    if (deferred->parent == directory) fds.emplace_back(&deferred->fd);
  open_all(fds);
}

Result<Void> DeferredOpens::prepare_removal(const Loc& name) {
  open_files_in(name.pargfid());
  const auto has_failed = [](const DeferredFd* one) { return one->failure != Errno::ok; };
  if (std::ranges::none_of(files_, has_failed)) return Void{};
  Call call = caller_flags::for_housekeeping();
  Lookup look{.loc = Loc::of(name.parent, name.name)};
  TRY(const auto victim, unless_gone(self_.next(call, look)));
  for (const DeferredFd* one : files_)
    if (victim && has_failed(one) && one->fd.gfid() == victim->stat.gfid)
      return fail(one->failure, self_.name(),
                  "an open file cannot be opened on its bricks, and would be lost");
  return Void{};
}

void DeferredOpens::open_in_time() {
  constexpr Nanos delay = std::chrono::seconds(1);
  while (!files_.empty() &&
         this_fiber::sleep_until(files_.front()->opened_at + delay) != Wake::canceled) {
    std::vector<FdPtr> fds;
    for (DeferredFd* deferred : files_)
      if (deferred->opened_at + delay <= self_.lane().now()) fds.emplace_back(&deferred->fd);
    open_all(fds);
  }
  has_timer_ = false;
}

}  // namespace ashlar::delegation
