// Target resolves the inode or fd of a fop to an object on the backend.
#include <fcntl.h>

#include "protocol/fops/slow_clock.h"
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {

Target::Target(Posix& posix, InodePtr inode)
    : posix_(posix),
      settings_(*posix.settings_),
      inode_(std::move(inode)),
      object_(posix.object_of(*inode_)),
      type_(inode_->type()) {
  cached_ = inode_->is_root() ? posix.brick_->shared_root() : posix.fds_.get(object_);
}

Target::Target(Posix& posix, InodePtr inode, const Call& call) : Target(posix, std::move(inode)) {
  finds_unlinked_ = deleted_files::reaches(call) && posix.keeps_unlinked(*inode_);
  if (finds_unlinked_) type_ = 0;  // so that locate() checks the handle
}

Target::Target(Posix& posix, const FdPtr& fd) : Target(posix, fd->inode()) {
  finds_unlinked_ = fd->is_anonymous() && posix.keeps_unlinked(*inode_);
  if (fd->is_anonymous()) return;
  file_ = fd->slots().get<OpenFile>(posix.index());
  is_badf_ = !file_;
  if (file_) file_fd_ = file_->fd();
  // If another program has removed the file, heal makes a new copy that this fd would not change.
  may_be_nameless_ = file_ && (object_.is_dying || inode_->is_dir() ||
                               !posix.brick_->checksums().epochs().is_enabled());
}

Target::~Target() {
  if (is_fresh_ && !inode_->is_root()) posix_.fds_.put(object_, std::move(cached_));
  if (before_.st_ino != 0) {
    // Once a directory is open, before_ describes the directory and not its handle.
    inode_->set_type(before_.st_mode);
    posix_.cache_ino(object_, before_);
  }
  posix_.queue_if_dirty(*inode_, object_);
}

Result<Void> Target::open_as_directory() {
  if (!cached_) {
    TRY(cached_, posix_.brick_->open_directory(gfid()));
    is_fresh_ = true;
  }
  node_ = Node::of_fd(cached_->get());
  type_ = S_IFDIR;
  return Void{};
}

Result<Void> Target::find(bool with_stat) {
  TRY_VOID(locate(with_stat));
  if (!with_stat) return Void{};
  const Errno checked = posix_.brick_->checksums().check_length(gfid(), node_, before_);
  if (checked != Errno::ok) return fail(checked, posix_.name());
  if (!settings_.options.ctime) return Void{};
  const Errno loaded = object_.times.load(node_);
  if (loaded != Errno::ok) return fail(loaded, posix_.name());
  return Void{};
}

Result<Void> Target::locate(bool with_stat) {
  if (is_badf_) return fail(Errno::badf, posix_.name(), "the fd was not opened on this brick");
  if (file_) {
    node_ = Node::of_fd(file_fd_);
  } else if (cached_ || type_ == S_IFDIR) {
    TRY_VOID(open_as_directory());  // or the cached descriptor of a file
  } else {
    node_ = posix_.brick_->handle(gfid());
  }
  if (!with_stat && (type_ != 0 || node_.is_open())) return Void{};
  Errno found = node_.stat(before_);
  if (found == Errno::noent && finds_unlinked_) {
    // The file may have been unlinked while another fd has it open.
    node_ = posix_.brick_->unlinked(gfid());
    found = node_.stat(before_);
  }
  // A cached descriptor can outlive its object.
  if (found == Errno::ok && !may_be_nameless_ && before_.st_nlink == 0) found = Errno::noent;
  if (found != Errno::ok) {
    before_ = {};
    return fail(found, posix_.name());
  }
  if (node_.is_open() || !is_directory_handle(before_)) return Void{};
  before_ = {};
  TRY_VOID(open_as_directory());
  if (const Errno again = node_.stat(before_); again != Errno::ok)
    return fail(again, posix_.name());
  return Void{};
}

Result<Void> Target::resolve() { return find(true); }
Result<Void> Target::resolve_quickly() { return find(false); }

Result<Void> Target::resolve_parent(bool with_stat) {
  with_stat |= type_ != S_IFDIR;
  Result<Void> found = find(with_stat);
  if (!found) {
    if (found.error().code == Errno::noent) found.error().code = Errno::stale;
    return found;
  }
  if (with_stat && !is_dir()) return fail(Errno::notdir, posix_.name());
  return Void{};
}

Result<Void> Target::resolve_open() {
  TRY_VOID(find(true));
  if (node_.is_open()) return Void{};
  if (!S_ISREG(before_.st_mode)) return fail(Errno::inval, posix_.name());
  const int fd = ::openat(node_.dirfd(), node_.name(), O_RDWR | O_NOFOLLOW | O_CLOEXEC);
  if (fd < 0) return fail(last_errno(), posix_.name());
  cached_ = std::make_shared<const Descriptor>(fd);
  // Do not cache the descriptor of an unlinked file: a request by inode must not find that file.
  is_fresh_ = node_.dirfd() != posix_.brick_->unlink_dir();
  node_ = Node::of_fd(fd);
  return Void{};
}

DataFile Target::data() const {
  return {*posix_.brick_,
          gfid(),
          node_,
          before_.st_ino,
          (open_flags() & O_APPEND) != 0,
          S_ISREG(before_.st_mode) && before_.st_size > 0};
}

Iatt Target::iatt(const struct stat& st) const {
  Iatt iatt = attributes_of(st, gfid());
  if (settings_.options.ctime) object_.times.show_in(node_, iatt);
  return iatt;
}

Result<Iatt> Target::iatt_now() const {
  struct stat st;
  if (const Errno outcome = node_.stat(st); outcome != Errno::ok)
    return fail(outcome, posix_.name());
  return iatt(st);
}

Result<Iatt> Target::iatt_after(const Call& call, std::uint32_t flags) const {
  TRY(const Iatt after, iatt_after_io(call, flags));
  // The change is done. If this fails, the destructor queues the times for another attempt.
  if (flags & (time_flags::ctime | time_flags::mtime)) object_.times.flush(node_);
  return after;
}

Result<Iatt> Target::iatt_after_io(const Call& call, std::uint32_t flags) const {
  flags &= time_flags::ctime | time_flags::mtime | time_flags::atime;
  // A wrong clock has left such a time. Programs would see no change until it has come.
  if (const std::optional<Mdata> old = object_.times.value();
      old && (flags & time_flags::mtime) && is_from_slow_clock(call.time, old->mtime) &&
      is_from_slow_clock({.sec = posix_.brick_->now_s()}, old->mtime))
    flags |= Mdata::replaces_mtime;
  if (flags && settings_.options.ctime) object_.times.advance(node_, flags, call.time);
  TRY(const Iatt after, iatt_now());
  // The checksums' xattr has the new length, and a sync of the data must make that durable too.
  if (std::cmp_not_equal(after.size, before_.st_size)) object_.xattr_changes.record_change();
  return after;
}

}  // namespace ashlar::posix
