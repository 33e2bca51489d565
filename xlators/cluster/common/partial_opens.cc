// Retries the opens that children have missed, for as long as their fds stay open.
#include "xlators/cluster/common/partial_opens.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "core/runtime/reached.h"

namespace ashlar::cluster {

PartialOpens::PartialOpens(ChildGroup& group, Nursery& nursery) : group_(group), nursery_(nursery) {
  group_.on_new_fd = [this](Fd& fd) { watch(fd); };
}

ChildSet PartialOpens::missing(Fd& fd) const {
  const OpenFd& open = *group_.open_fd(fd);
  return group_.all().where([&](std::size_t child) { return !open.fds[child]; });
}

void PartialOpens::watch(Fd& fd) {
  if (missing(fd).empty() || fd.inode()->is_dir() || Call{.pid = fd.pid()}.is_internal()) return;
  const auto file = std::make_shared<File>(File{.fd = &fd});
  group_.open_fd(fd)->partial_open = file;
  files_.push_back(file);
  if (!nursery_.is_closing() && !std::exchange(is_running_, true))
    nursery_.spawn([this] { run(); });
}

void PartialOpens::run() {
  while (!files_.empty() &&
         this_fiber::sleep_for(missing_file::retry_pause_min) != Wake::canceled) {
    for (const std::weak_ptr<File>& file : std::vector(files_))
      if (!this_fiber::stopping()) complete(file);
    std::erase_if(files_, [&](const std::weak_ptr<File>& weak) {
      return weak.expired() || missing(*weak.lock()->fd).empty();
    });
  }
  is_running_ = false;
}

/// Holds no reference to the fd while it waits, because that would delay the release of its locks.
/// cost  1 round trip for each child that is up and has not opened the file. Suspends.
void PartialOpens::complete(const std::weak_ptr<File>& weak) {
  File* const file = weak.lock().get();
  if (file == nullptr || group_.lane().now() < file->due_at) return;
  const ChildSet children = missing(*file->fd) & group_.up();
  if (children.empty()) return;
  file->due_at = group_.lane().now() + file->pause;
  file->pause = std::min(2 * file->pause, missing_file::retry_pause_max);
  for (const std::size_t child : children) {
    const Result<FdPtr> opened = group_.open_on(child, *file->fd);
    if (weak.expired()) return;
    if (!opened) {
      group_.log().debug("<gfid:{}> cannot be opened on {} yet: {}", file->fd->gfid().text(),
                         group_[child].xlator->name(), describe(opened.error()));
    } else if (FdPtr& known = group_.open_fd(*file->fd)->fds[child]; !known) {
      reached("a client opens an idle file on a brick that has missed the open");
      known = *opened;
    }
  }
}

}  // namespace ashlar::cluster
