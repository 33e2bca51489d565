// open, opendir and flush.
#include <fcntl.h>

#include "protocol/keys.h"
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {
namespace {

/// After an error, the first use of the descriptor finds out. Blocks.
bool is_open_linkto_file(const Node& file) {
  struct stat st{};
  return file.stat(st) == Errno::ok && is_linkto(st) &&
         file.has_xattr(names::linkto).value_or(false);
}

}  // namespace

/// cost  2 syscalls; 1 more with O_TRUNC, and for an inode whose type is not known yet
Result<Open::Reply> Posix::serve(Call& call, Open& op) {
  TRY(const InodePtr inode, inode_of(call, op.loc));
  if (op.flags & O_CREAT) TRY_VOID(check_space(call, op.xdata));
  Target target(*this, inode);
  const Settings& settings = *settings_;
  const std::uint32_t known_type = inode->type();
  const int flags = (op.flags & ~(O_CREAT | O_EXCL | O_TRUNC | O_DIRECTORY | sync_open_flags)) |
                    O_NOFOLLOW | O_CLOEXEC | (settings.options.o_direct ? O_DIRECT : 0);
  Descriptor file;
  bool is_retired = false;
  auto work = [&]() -> Result<Void> {
    std::uint32_t type = known_type;
    if (type == 0) {
      TRY_VOID(target.resolve());
      type = target.before().st_mode & S_IFMT;
    }
    if (type == S_IFDIR) return fail(Errno::isdir, name());
    if (type == S_IFLNK) return fail(Errno::loop, name());
    if (type == S_IFBLK || type == S_IFCHR) return fail(Errno::inval, name());
    const Gfid gfid = target.gfid();
    file = brick_->open_file(gfid, flags);
    if (!file) return fail(last_errno(), name());
    is_retired = is_open_linkto_file(Node::of_fd(file.get()));
    if ((op.flags & O_TRUNC) != 0 && type == S_IFREG) {
      const bool is_writable = (flags & O_ACCMODE) != O_RDONLY;
      const Node node = is_writable ? Node::of_fd(file.get()) : brick_->handle(gfid);
      if (const Errno cut = DataFile(*brick_, gfid, node).truncate(0); cut != Errno::ok)
        return fail(cut, name());
    }
    const std::uint32_t stamped = call.time_flags & time_flags::atime;
    if (stamped && settings.options.ctime)
      target.object().times.advance(Node::of_fd(file.get()), stamped, call.time);
    return Void{};
  };
  const std::uint64_t creations = target.object().creations;  // another may follow meanwhile
  TRY_VOID(offload_brief(work));
  FdPtr fd = open_fd(inode, op.flags, call, std::move(file));
  fd->slots().get<OpenFile>(index())->creations = creations;
  Open::Reply reply{.fd = std::move(fd)};
  if (is_retired) reply.xdata.set_int(retired_source::key, 1);
  return reply;
}

/// cost  1 syscall; 3 when the directory's descriptor is not cached
Result<Opendir::Reply> Posix::serve(Call& call, Opendir& op) {
  TRY(const InodePtr inode, inode_of(call, op.loc));
  Target target(*this, inode);
  const Settings& settings = *settings_;
  Descriptor directory;
  auto work = [&]() -> Result<Void> {
    TRY_VOID(target.resolve_quickly());
    if (!target.node().is_open()) return fail(Errno::notdir, name());
    directory =
        Descriptor(::openat(target.fd(), ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOATIME));
    if (!directory) return fail(last_errno(), name());
    const std::uint32_t stamped = call.time_flags & time_flags::atime;
    if (stamped && settings.options.ctime)
      target.object().times.advance(target.node(), stamped, call.time);
    return Void{};
  };
  TRY_VOID(offload_brief(work));
  return Opendir::Reply{.fd = open_fd(inode, O_RDONLY | O_DIRECTORY, call, std::move(directory))};
}

/// cost  none
Result<Flush::Reply> Posix::serve(Call&, Flush& op) {
  if (!op.fd) return raise(Errno::badf);
  return Flush::Reply{};
}

}  // namespace ashlar::posix
