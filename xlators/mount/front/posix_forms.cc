// Conversions between the protocol's structures and those of POSIX.
#include "xlators/mount/front/posix_forms.h"

namespace ashlar::front {

struct stat to_stat(const Iatt& iatt) {
  struct stat out{};
  out.st_ino = iatt.gfid.is_root() ? 1 : iatt.ino ? iatt.ino : iatt.gfid.ino();
  out.st_mode = iatt.mode;
  out.st_nlink = iatt.nlink;
  out.st_uid = iatt.uid;
  out.st_gid = iatt.gid;
  out.st_rdev = iatt.device();
  out.st_size = static_cast<off_t>(iatt.size);
  out.st_blksize = static_cast<blksize_t>(iatt.blksize);
  out.st_blocks = static_cast<blkcnt_t>(iatt.blocks);
  out.st_atim = {.tv_sec = iatt.atime.sec, .tv_nsec = iatt.atime.nsec};
  out.st_mtim = {.tv_sec = iatt.mtime.sec, .tv_nsec = iatt.mtime.nsec};
  out.st_ctim = {.tv_sec = iatt.ctime.sec, .tv_nsec = iatt.ctime.nsec};
  return out;
}

struct statvfs to_statvfs(const Statvfs& from) {
  struct statvfs out{};
  out.f_bsize = from.bsize;
  out.f_frsize = from.frsize;
  out.f_blocks = from.blocks;
  out.f_bfree = from.bfree;
  out.f_bavail = from.bavail;
  out.f_files = from.files;
  out.f_ffree = from.ffree;
  out.f_favail = from.favail;
  out.f_fsid = from.fsid;
  out.f_flag = from.flag;
  out.f_namemax = from.namemax;
  return out;
}

FileTime to_file_time(const timespec& time) {
  return {.sec = time.tv_sec, .nsec = static_cast<std::uint32_t>(time.tv_nsec)};
}

Result<Flock> to_flock(const struct flock& lock, std::uint32_t pid) {
  Flock out{.start = lock.l_start, .len = lock.l_len, .pid = pid};
  switch (lock.l_type) {
    case F_RDLCK:
      out.type = Flock::read;
      break;
    case F_WRLCK:
      out.type = Flock::write;
      break;
    case F_UNLCK:
      out.type = Flock::unlock;
      break;
    default:
      return fail(Errno::inval);
  }
  return out;
}

struct flock to_posix(const Flock& lock) {
  struct flock out{};
  out.l_type = lock.type == Flock::read ? F_RDLCK : lock.type == Flock::write ? F_WRLCK : F_UNLCK;
  out.l_whence = SEEK_SET;
  out.l_start = lock.start;
  out.l_len = lock.len;
  out.l_pid = static_cast<pid_t>(lock.pid);
  return out;
}

}  // namespace ashlar::front
