// The bookkeeping for deferred opens, and waiting for one to complete.
#include "late_open.h"

namespace ashlar {

std::vector<FdPtr> Unopened::of(const InodePtr& inode) const {
  std::vector<FdPtr> found;
  if (inode && count(inode) == 0) return found;
  for (Fd* fd : fds_)
    if (!inode || fd->inode() == inode) found.emplace_back(fd);
  return found;
}

Unopened::Place Unopened::add(Fd& fd) {
  ++fd.inode()->slots().get_or_make<Counts>(inode_slot_).fds;
  return fds_.insert(fds_.end(), &fd);
}

void Unopened::remove(Place place) {
  // The slot is missing once the graph has dropped the slots of all its inodes.
  if (auto* counts = (*place)->inode()->slots().get<Counts>(inode_slot_)) --counts->fds;
  fds_.erase(place);
}

Unopened::Ban::Ban(Unopened& unopened, InodePtr inode)
    : unopened_(unopened), inode_(std::move(inode)) {
  if (inode_)
    ++inode_->slots().get_or_make<Counts>(unopened_.inode_slot_).bans;
  else
    ++unopened_.bans_;
}

Unopened::Ban::~Ban() {
  if (!inode_)
    --unopened_.bans_;
  else if (auto* counts = inode_->slots().get<Counts>(unopened_.inode_slot_))
    --counts->bans;
}

void LateOpen::end(Result<Open::Reply> outcome) {
  is_opening_ = false;
  if (outcome) {
    real_ = std::move(outcome->fd);
    unopened_.remove(place_);
  } else {
    failure_ = std::move(outcome).error();
  }
  ended_.notify_all();
}

Result<FdPtr> LateOpen::wait() {
  while (is_opening_)
    if (ended_.wait() == Wake::canceled) return fail(Errno::canceled);
  if (!real_) return std::unexpected(failure_);
  return real_;
}

}  // namespace ashlar
