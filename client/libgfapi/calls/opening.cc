// The calls that open, create, duplicate and close files.
#include "client/libgfapi/calls/opening.h"

#include <fcntl.h>
#include <unistd.h>

#include "xlators/mount/front/handover.h"

namespace ashlar::gfapi {
namespace {

/// Flags that the library handles itself, or that apply only to the first open.
constexpr int flags_not_sent = O_CREAT | O_EXCL | O_TRUNC | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;

glfs_fd* hold(Instance& instance, Request& request, FdPtr fd, bool is_dir) {
  glfs_fd* file = glfs_fd::make(instance, std::move(fd), is_dir);
  request.volume().opened(*file, request.graph());
  return file;
}

/// Checks permissions before an open. On a mount the kernel does this. The bricks check an open
/// too, but a replica that has missed a change of the mode applies the old one.
/// cost  1 round trip, except for root
Result<Void> check_rights(Request& request, const InodePtr& inode, int flags) {
  if (request.call().uid == 0) return Void{};
  const int access = flags & O_ACCMODE;
  std::uint32_t mask = 0;
  if (access != O_WRONLY) mask |= R_OK;
  if (access != O_RDONLY || (flags & O_TRUNC)) mask |= W_OK;
  Access ask{.loc = Loc::of(inode), .mask = mask};
  TRY_VOID(request.send(ask));
  return Void{};
}

Result<Void> truncate_to_zero(Request& request, const FdPtr& fd) {
  Ftruncate truncation{.fd = fd};
  TRY_VOID(request.send(truncation));
  return Void{};
}

/// O_PATH: the descriptor names the object, whatever its type and mode, and gives no access to its
/// data. Samba opens every entry of a listing in this way. A directory that the caller may list is
/// opened for listing.
Result<glfs_fd*> open_path(Instance& instance, Request& request, const Iatt& object, int flags) {
  if (object.is_dir()) {
    Result<glfs_fd*> directory = open_directory(instance, request, object);
    if (directory || directory.error().code != Errno::acces) return directory;
  } else if (flags & O_DIRECTORY) {
    return fail(Errno::notdir);
  }
  const InodePtr inode = request.inode(object.gfid, object.type());
  glfs_fd* file = hold(instance, request, Fd::anonymous(inode, O_PATH), object.is_dir());
  file->last_attributes = object;
  return file;
}

}  // namespace

Result<glfs_fd*> open_directory(Instance& instance, Request& request, const Iatt& object) {
  if (!object.is_dir()) return fail(Errno::notdir);
  Opendir open{.loc = Loc::of(request.inode(object.gfid, object.type()))};
  TRY(Opendir::Reply reply, request.send(open));
  glfs_fd* directory = hold(instance, request, std::move(reply.fd), true);
  directory->last_attributes = object;
  return directory;
}

Result<glfs_fd*> open_object(Instance& instance, Request& request, const Iatt& object, int flags) {
  if (flags & O_PATH) return open_path(instance, request, object, flags);
  if (object.is_dir()) {
    if ((flags & O_ACCMODE) != O_RDONLY || (flags & O_TRUNC)) return fail(Errno::isdir);
    return open_directory(instance, request, object);
  }
  if (flags & O_DIRECTORY) return fail(Errno::notdir);
  if (object.is_link()) return fail(Errno::loop);
  if (!object.is_regular()) return fail(Errno::inval);
  const InodePtr inode = request.inode(object.gfid, object.type());
  TRY_VOID(check_rights(request, inode, flags));
  // A descriptor that is open only for reading cannot truncate the file.
  const bool is_read_only = (flags & O_ACCMODE) == O_RDONLY;
  if (is_read_only && (flags & O_TRUNC)) {
    Truncate truncation{.loc = Loc::of(inode)};
    TRY_VOID(request.send(truncation));
  }
  Open open{.loc = Loc::of(inode), .flags = flags & ~flags_not_sent};
  TRY(Open::Reply reply, request.send(open));
  // Open, then truncate, as the kernel does on a mount.
  if (!is_read_only && (flags & O_TRUNC)) TRY_VOID(truncate_to_zero(request, reply.fd));
  return hold(instance, request, std::move(reply.fd), false);
}

Result<Created> create_at(Instance& instance, Request& request, const ResolvedPath& place,
                          int flags, mode_t mode) {
  if (place.object) {
    if (flags & O_EXCL) return fail(Errno::exist);
    // A create always fails on a directory, even with read-only flags.
    if (place.object->is_dir()) return fail(Errno::isdir);
    TRY(glfs_fd * file, open_object(instance, request, *place.object, flags));
    return Created{.object = *place.object, .file = file};
  }
  if (place.name.empty()) return fail(Errno::isdir);
  Create create{.loc = request.loc_of(place),
                .flags = (flags & ~(O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)) | O_CREAT,
                .mode = mode & 07777,
                .xdata = request.new_gfid_xdata()};
  TRY(Create::Reply reply, request.send(create));
  return Created{.object = reply.stat, .file = hold(instance, request, std::move(reply.fd), false)};
}

namespace {

Result<Void> report_lost_writes(Volume& volume, const glfs_fd& file) {
  Result<Void> lost = volume.sync_errors.take(file.fd->gfid());
  if (!lost && file.is_from_handle)
    volume.sync_errors.record_failed_close(file.fd->gfid(), lost.error());
  return lost;
}

/// Sends FLUSH if it can have an effect: it reports acknowledged writes that have failed, and
/// releases the owner's locks.
Result<Void> flush(Request& request, const glfs_fd& file) {
  // A file that is not open at the bricks has neither buffered writes nor locks.
  if (file.awaits_brick && file.fd)
    return file.has_lost_writes ? report_lost_writes(request.volume(), file) : Void{};
  TRY(const FdPtr fd, request.use(file));
  const LkOwner owner = request.call().lk_owner;
  const front::LockRecords* locks = request.volume().locks_of(fd->gfid());
  const bool has_locks = locks && locks->has_owner(owner);
  if (file.is_dir || (file.flags & O_PATH) || ((file.flags & O_ACCMODE) == O_RDONLY && !has_locks))
    return Void{};
  const bool may_lose_commit =
      file.is_from_handle && front::has_unwritten_changes(request.graph(), fd->gfid());
  Flush op{.fd = fd};
  const Result<Flush::Reply> flushed = request.send(op);
  if (!flushed && may_lose_commit)
    request.volume().sync_errors.record_failed_close(fd->gfid(), flushed.error());
  request.volume().drop_locks(fd->gfid(), owner);
  if (!flushed) return std::unexpected(flushed.error());
  if (file.has_lost_writes) return report_lost_writes(request.volume(), file);
  return Void{};
}

/// A directory with a lock is really closed, because that releases the lock.
void pause_listing(Volume& volume, const glfs_fd& directory) {
  const Listing& listing = directory.listing;
  if (!listing.is_unfinished || !directory.fd || directory.broken != Errno::ok) return;
  const Gfid gfid = directory.fd->gfid();
  if (volume.locks_of(gfid)) return;
  volume.paused_listings.add({.directory = gfid,
                              .positions = {listing.previous, listing.position},
                              .fd = directory.fd,
                              .offsets = listing.offsets});
}

}  // namespace

int close_file(glfs_fd* given) {
  const FileUse file(given);
  if (!file || !file->close()) return failed(EBADF);
  // If another thread is reading the directory, its position is not settled.
  const std::unique_lock settled(file->listing.mutex, std::try_to_lock);
  return status_of(file->instance->serve([&](Request& request) -> Result<Void> {
    const Result<Void> flushed = flush(request, *file);
    if (settled) pause_listing(request.volume(), *file);
    request.volume().closed(*file);
    file->fd = {};
    return flushed;
  }));
}

}  // namespace ashlar::gfapi

using namespace ashlar;
using namespace ashlar::gfapi;

extern "C" {

glfs_fd_t* glfs_open(glfs_t* fs, const char* path, int flags) noexcept {
  if (!fs) return failed(EINVAL), nullptr;
  const bool follows = !(flags & O_NOFOLLOW);
  return value_of<glfs_fd*>(fs->serve_name([&](Request& request) -> Result<glfs_fd*> {
    // During a rename, the name of the replaced file leads to it for a moment after it has gone.
    constexpr std::chrono::milliseconds pause_max(256);
    for (std::chrono::milliseconds pause(1);; pause *= 4) {
      const Gfid before = request.last_found();
      TRY(const Iatt object, request.object_at(path, follows));
      Result<glfs_fd*> file = open_object(*fs, request, object, flags);
      if (!is_gone(file) || object.gfid != before || pause > pause_max) return file;
      this_fiber::sleep_for(pause);
    }
  }),
                            nullptr);
}

glfs_fd_t* glfs_creat(glfs_t* fs, const char* path, int flags, mode_t mode) noexcept {
  if (!fs) return failed(EINVAL), nullptr;
  // With O_EXCL a dangling symbolic link counts as an existing name.
  const Request::Last last =
      flags & (O_EXCL | O_NOFOLLOW) ? Request::Last::look : Request::Last::follow;
  return value_of<glfs_fd*>(fs->serve_name([&](Request& request) -> Result<glfs_fd*> {
    TRY(const ResolvedPath place, request.find(path, last));
    TRY(const Created made, create_at(*fs, request, place, flags, mode));
    return made.file;
  }),
                            nullptr);
}

glfs_fd_t* glfs_opendir(glfs_t* fs, const char* path) noexcept {
  if (!fs) return failed(EINVAL), nullptr;
  return value_of<glfs_fd*>(fs->serve_name([&](Request& request) -> Result<glfs_fd*> {
    TRY(const Iatt object, request.object_at(path, true));
    return open_directory(*fs, request, object);
  }),
                            nullptr);
}

glfs_fd_t* glfs_dup(glfs_fd_t* fd) noexcept {
  const FileUse file(fd);
  return value_of<glfs_fd*>(
      serve_file(fd,
                 [&](Request& request, const FdPtr& open) -> Result<glfs_fd*> {
                   glfs_fd* copy = hold(*file->instance, request, open, file->is_dir);
                   copy->last_attributes = file->last_attributes;
                   return copy;
                 }),
      nullptr);
}

int glfs_close(glfs_fd_t* fd) noexcept { return close_file(fd); }
int glfs_closedir(glfs_fd_t* fd) noexcept { return close_file(fd); }

glfs_t* glfs_from_glfd(glfs_fd_t* fd) noexcept {
  const FileUse file(fd);
  if (!file) return failed(EBADF), nullptr;
  return static_cast<glfs_t*>(file->instance);
}

}  // extern "C"
