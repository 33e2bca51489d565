// A library for LD_PRELOAD that leaves a process no way to identify a mount, as on ZFS before
// Linux 6.8.
#define _GNU_SOURCE
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { zfs_magic = 0x2fc12fc1, unique_mount_id = 0x4000 };

int statfs(const char* path, struct statfs* found) {
  const int result = syscall(SYS_statfs, path, found);
  if (result == 0) found->f_type = zfs_magic;
  return result;
}

int statfs64(const char* path, struct statfs64* found) {
  return statfs(path, (struct statfs*)found);
}

int statx(int at, const char* path, int flags, unsigned mask, struct statx* found) {
  return syscall(SYS_statx, at, path, flags, mask & ~unique_mount_id, found);
}
