// The calls that read and change attributes: stat, statvfs, access, chmod, chown, utimens, setattr
// and truncate.
#include "client/libgfapi/calls/attributes.h"

#include <sys/sysmacros.h>
#include <unistd.h>

#include "client/libgfapi/instance/instance.h"
#include "xlators/mount/front/posix_forms.h"

namespace ashlar::gfapi {
namespace {

/// Derives st_dev from the volume's name. File servers use it to identify the file system.
std::uint32_t device_of(std::string_view volume_name) {
  std::uint32_t hash = 2166136261u;  // FNV-1a
  for (const char c : volume_name) hash = (hash ^ static_cast<unsigned char>(c)) * 16777619u;
  return hash;
}

FileTime time_of(const timespec& time, FileTime now) {
  return time.tv_nsec == UTIME_NOW ? now : front::to_file_time(time);
}

}  // namespace

Change change_of_owner(uid_t uid, gid_t gid) {
  Change change;
  if (uid != static_cast<uid_t>(-1)) {
    change.to.uid = uid;
    change.valid |= setattr_valid::uid;
  }
  if (gid != static_cast<gid_t>(-1)) {
    change.to.gid = gid;
    change.valid |= setattr_valid::gid;
  }
  return change;
}

Change change_of_mode(mode_t mode) {
  return {.to = {.mode = mode & 07777}, .valid = setattr_valid::mode};
}

struct stat stat_for_caller(std::string_view volume_name, const Iatt& stat) {
  struct stat out = front::to_stat(stat);
  out.st_dev = device_of(volume_name);
  return out;
}

void to_glfs_stat(const Iatt& stat, struct glfs_stat* out) {
  if (!out) return;
  *out = {};
  if (!stat.is_valid()) return;
  const struct stat plain = front::to_stat(stat);
  out->glfs_st_mask = GLFS_STAT_BASIC_STATS;
  out->glfs_st_atime = plain.st_atim;
  out->glfs_st_mtime = plain.st_mtim;
  out->glfs_st_ctime = plain.st_ctim;
  out->glfs_st_btime = {.tv_sec = stat.btime.sec, .tv_nsec = stat.btime.nsec};
  out->glfs_st_ino = plain.st_ino;
  out->glfs_st_size = plain.st_size;
  out->glfs_st_blocks = plain.st_blocks;
  out->glfs_st_rdev_major = ::major(plain.st_rdev);
  out->glfs_st_rdev_minor = ::minor(plain.st_rdev);
  out->glfs_st_blksize = plain.st_blksize;
  out->glfs_st_nlink = plain.st_nlink;
  out->glfs_st_uid = plain.st_uid;
  out->glfs_st_gid = plain.st_gid;
  out->glfs_st_mode = plain.st_mode;
}

Change change_of_times(const timespec times[2], FileTime now) {
  Change change;
  if (times[0].tv_nsec != UTIME_OMIT) {
    change.to.atime = time_of(times[0], now);
    change.valid |= setattr_valid::atime;
    if (times[0].tv_nsec == UTIME_NOW) change.valid |= setattr_valid::atime_now;
  }
  if (times[1].tv_nsec != UTIME_OMIT) {
    change.to.mtime = time_of(times[1], now);
    change.valid |= setattr_valid::mtime;
    if (times[1].tv_nsec == UTIME_NOW) change.valid |= setattr_valid::mtime_now;
  }
  return change;
}

Result<Change> change_of(const struct glfs_stat* stat, FileTime now) {
  if (!stat) return fail(Errno::inval);
  const std::uint64_t mask = stat->glfs_st_mask;
  Change change =
      change_of_owner(mask & GLFS_STAT_UID ? stat->glfs_st_uid : static_cast<uid_t>(-1),
                      mask & GLFS_STAT_GID ? stat->glfs_st_gid : static_cast<gid_t>(-1));
  timespec times[2] = {stat->glfs_st_atime, stat->glfs_st_mtime};
  if (!(mask & GLFS_STAT_ATIME)) times[0].tv_nsec = UTIME_OMIT;
  if (!(mask & GLFS_STAT_MTIME)) times[1].tv_nsec = UTIME_OMIT;
  const Change dated = change_of_times(times, now);
  change.to.atime = dated.to.atime;
  change.to.mtime = dated.to.mtime;
  change.valid |= dated.valid;
  if (mask & GLFS_STAT_MODE) {
    change.to.mode = stat->glfs_st_mode & 07777;
    change.valid |= setattr_valid::mode;
  }
  if (mask & GLFS_STAT_SIZE) {
    change.to.size = static_cast<std::uint64_t>(stat->glfs_st_size);
    change.valid |= setattr_valid::size;
  }
  return change;
}

Result<Iatt> attributes_of(Request& request, const FdPtr& fd) {
  if (fd->inode()->is_dir() || (fd->flags() & O_PATH)) {
    Stat ask{.loc = Loc::of(fd->inode())};
    TRY(const Stat::Reply reply, request.send(ask));
    return reply.stat;
  }
  Fstat ask{.fd = fd};
  TRY(const Fstat::Reply reply, request.send(ask));
  return reply.stat;
}

Result<Void> apply(Request& request, const Iatt& object, const Change& change) {
  const Loc loc = Loc::of(request.inode(object.gfid, object.type()));
  if (change.valid & setattr_valid::size) {
    // Translators that split files truncate the parts through descriptors, for which bricks do not
    // check permissions.
    Access may_write{.loc = loc, .mask = W_OK};
    if (object.is_regular()) TRY_VOID(request.send(may_write));
    Truncate truncation{.loc = loc, .offset = change.to.size};
    TRY_VOID(request.send(truncation));
  }
  Setattr set{.loc = loc, .stbuf = change.to, .valid = change.valid & ~setattr_valid::size};
  if (set.valid != 0) TRY_VOID(request.send(set));
  return Void{};
}

Result<Void> apply(Request& request, const FdPtr& fd, const Change& change) {
  const InodePtr& inode = fd->inode();
  if (inode->is_dir()) return apply(request, Iatt{.gfid = inode->gfid(), .mode = S_IFDIR}, change);
  if (change.valid & setattr_valid::size) {
    Ftruncate truncation{.fd = fd, .offset = change.to.size};
    TRY_VOID(request.send(truncation));
  }
  Fsetattr set{.fd = fd, .stbuf = change.to, .valid = change.valid & ~setattr_valid::size};
  if (set.valid != 0) TRY_VOID(request.send(set));
  return Void{};
}

namespace {

int change_path(glfs_t* fs, const char* path, bool follow, const Change& change) {
  if (!fs) return failed(EINVAL);
  return status_of(fs->serve_name([&](Request& request) -> Result<Void> {
    TRY(const Iatt object, request.object_at(path, follow));
    return apply(request, object, change);
  }));
}

int change_file(glfs_fd_t* file, const Change& change) {
  return status_of(serve_file(file, [&](Request& request, const FdPtr& fd) -> Result<Void> {
    return apply(request, fd, change);
  }));
}

int stat_path(glfs_t* fs, const char* path, bool follow, struct stat* out) {
  if (!fs) return failed(EINVAL);
  return status_of(fs->serve_name([&](Request& request) -> Result<Void> {
    TRY(const Iatt object, request.object_at(path, follow));
    if (out) *out = stat_for_caller(request.volume(), object);
    return Void{};
  }));
}

FileTime wall_time() {
  timespec now{};
  ::timespec_get(&now, TIME_UTC);
  return front::to_file_time(now);
}

}  // namespace
}  // namespace ashlar::gfapi

using namespace ashlar;
using namespace ashlar::gfapi;

extern "C" {

int glfs_stat(glfs_t* fs, const char* path, struct stat* buf) noexcept {
  return stat_path(fs, path, true, buf);
}

int glfs_lstat(glfs_t* fs, const char* path, struct stat* buf) noexcept {
  return stat_path(fs, path, false, buf);
}

int glfs_fstat(glfs_fd_t* fd, struct stat* buf) noexcept {
  return status_of(serve_file(fd, [&](Request& request, const FdPtr& open) -> Result<Void> {
    Result<Iatt> stat = attributes_of(request, open);
    if (fd->is_dir && is_gone(stat)) {
      stat = fd->last_attributes;
      stat->nlink = 0;
      stat->ino = open->gfid().ino();
    }
    if (!stat) return std::unexpected(std::move(stat).error());
    if (fd->is_dir) fd->last_attributes = *stat;
    if (buf) *buf = stat_for_caller(request.volume(), *stat);
    return Void{};
  }));
}

/// Exported under a private symbol version. Unknown bits in the mask are refused.
int glfs_statx(glfs_t* fs, const char* path, unsigned int mask,
               struct glfs_stat* statxbuf) noexcept {
  if (!fs || !path || (mask & ~GLFS_STAT_ALL) != 0) return failed(EINVAL);
  return status_of(fs->serve_name([&](Request& request) -> Result<Void> {
    TRY(const Iatt object, request.object_at(path, true));
    to_glfs_stat(object, statxbuf);
    return Void{};
  }));
}

int glfs_statvfs(glfs_t* fs, const char* path, struct statvfs* buf) noexcept {
  if (!fs) return failed(EINVAL);
  return status_of(fs->serve_name([&](Request& request) -> Result<Void> {
    TRY(const Iatt object, request.object_at(path, true));
    Statfs ask{.loc = Loc::of(request.inode(object.gfid, object.type()))};
    TRY(const Statfs::Reply reply, request.send(ask));
    if (buf) *buf = front::to_statvfs(reply.statfs);
    return Void{};
  }));
}

int glfs_access(glfs_t* fs, const char* path, int mode) noexcept {
  if (!fs) return failed(EINVAL);
  return status_of(fs->serve_name([&](Request& request) -> Result<Void> {
    TRY(const Iatt object, request.object_at(path, true));
    Access ask{.loc = Loc::of(request.inode(object.gfid, object.type())),
               .mask = static_cast<std::uint32_t>(mode)};
    if (mode != F_OK) TRY_VOID(request.send(ask));
    return Void{};
  }));
}

int glfs_chmod(glfs_t* fs, const char* path, mode_t mode) noexcept {
  return change_path(fs, path, true, change_of_mode(mode));
}
int glfs_fchmod(glfs_fd_t* fd, mode_t mode) noexcept {
  return change_file(fd, change_of_mode(mode));
}

int glfs_chown(glfs_t* fs, const char* path, uid_t uid, gid_t gid) noexcept {
  return change_path(fs, path, true, change_of_owner(uid, gid));
}
int glfs_lchown(glfs_t* fs, const char* path, uid_t uid, gid_t gid) noexcept {
  return change_path(fs, path, false, change_of_owner(uid, gid));
}
int glfs_fchown(glfs_fd_t* fd, uid_t uid, gid_t gid) noexcept {
  return change_file(fd, change_of_owner(uid, gid));
}

int glfs_utimens(glfs_t* fs, const char* path, const struct timespec times[2]) noexcept {
  if (!times) return failed(EINVAL);
  return change_path(fs, path, true, change_of_times(times, wall_time()));
}
int glfs_lutimens(glfs_t* fs, const char* path, const struct timespec times[2]) noexcept {
  if (!times) return failed(EINVAL);
  return change_path(fs, path, false, change_of_times(times, wall_time()));
}
int glfs_futimens(glfs_fd_t* fd, const struct timespec times[2]) noexcept {
  if (!times) return failed(EINVAL);
  return change_file(fd, change_of_times(times, wall_time()));
}

int glfs_setattr(glfs_t* fs, const char* path, struct glfs_stat* stat, int follow) noexcept {
  const Result<Change> change = change_of(stat, wall_time());
  return change ? change_path(fs, path, follow != 0, *change) : failed(change.error());
}
int glfs_fsetattr(glfs_fd_t* fd, struct glfs_stat* stat) noexcept {
  const Result<Change> change = change_of(stat, wall_time());
  return change ? change_file(fd, *change) : failed(change.error());
}

int glfs_truncate(glfs_t* fs, const char* path, off_t length) noexcept {
  if (length < 0) return failed(EINVAL);
  return change_path(
      fs, path, true,
      {.to = {.size = static_cast<std::uint64_t>(length)}, .valid = setattr_valid::size});
}

}  // extern "C"
