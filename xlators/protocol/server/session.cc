// The fd table and the request resolver of a client's session.
#include "xlators/protocol/server/session.h"

#include <fcntl.h>

#include <utility>

namespace ashlar::server {

Result<std::int64_t> FdTable::add(FdPtr fd) {
  if (count_ >= fds_max)
    return fail(Errno::mfile, "server",
                "the client has reached the limit of 1048576 open files on this brick: close some");
  while (lowest_free_ < fds_.size() && fds_[lowest_free_]) ++lowest_free_;
  if (lowest_free_ == fds_.size()) fds_.emplace_back();
  fds_[lowest_free_] = std::move(fd);
  ++count_;
  return static_cast<std::int64_t>(lowest_free_++);
}

FdPtr FdTable::find(std::int64_t number) const {
  const bool is_known = number >= 0 && static_cast<std::uint64_t>(number) < fds_.size();
  return is_known ? fds_[static_cast<std::size_t>(number)] : FdPtr();
}

bool FdTable::has_open(const Inode& inode) const {
  return std::ranges::any_of(fds_,
                             [&](const FdPtr& fd) { return fd && fd->inode().get() == &inode; });
}

FdPtr FdTable::remove(std::int64_t number) {
  FdPtr fd = find(number);
  if (!fd) return fd;
  const auto place = static_cast<std::size_t>(number);
  fds_[place] = {};
  --count_;
  lowest_free_ = std::min(lowest_free_, place);
  return fd;
}

std::vector<FdPtr> FdTable::take_all() {
  std::vector<FdPtr> open;
  for (FdPtr& fd : fds_)
    if (fd) open.push_back(std::move(fd));
  fds_.clear();
  lowest_free_ = count_ = 0;
  return open;
}

CallInProgress::CallInProgress(Session& session, IncomingCall& call, std::string_view fop,
                               Kind kind)
    : session_(session), next_(session.calls), call_(call), fop_(fop), kind_(kind) {
  if (next_) next_->before_ = this;
  session_.calls = this;
}

CallInProgress::~CallInProgress() {
  if (is_exempt_) --session_.exempted;
  if (next_) next_->before_ = before_;
  (before_ ? before_->next_ : session_.calls) = next_;
}

bool CallInProgress::exempt() {
  // These limits bound the memory that one client can occupy.
  constexpr std::size_t with_data_max = 512, others_max = 4096;
  // A blocking lock never counts. The end of the session must not wait for it either.
  if (is_exempt_ || kind_ == Kind::blocking_lock) return true;
  if (session_.exempted >= (kind_ == Kind::with_data ? with_data_max : others_max)) return false;
  if (!call_.do_not_count(CallState::awaiting_message)) return false;
  is_exempt_ = true;
  ++session_.exempted;
  return true;
}

InodePtr SessionResolver::inode(const Gfid& gfid) {
  if (maps_root_ && gfid.is_root()) return session_.subdir;
  return inodes_.intern(gfid, gfid.is_root() ? S_IFDIR : 0);
}

Result<FdPtr> SessionResolver::fd(std::int64_t number, const Gfid& gfid) {
  if (number == glfs4::anonymous_fd) {
    if (gfid.is_null()) return fail(Errno::inval, "server");
    return Fd::anonymous(inode(gfid), O_RDWR);
  }
  FdPtr fd = session_.fds.find(number);
  if (!fd) return fail(Errno::badf, "server");
  return fd;
}

}  // namespace ashlar::server
