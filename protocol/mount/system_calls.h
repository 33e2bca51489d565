// The system calls for mounts that Linux 5.12 has, and that glibc declares only from 2.36 on.
#pragma once

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#ifndef MOUNT_ATTR_RDONLY
#include <linux/mount.h>
#endif

namespace ashlar::mount_calls {

// All three return what their man pages describe, and set errno.

inline int open_tree(int directory, const char* path, unsigned flags) {
  return static_cast<int>(::syscall(SYS_open_tree, directory, path, flags));
}

inline int move_mount(int tree, const char* target) {
  return static_cast<int>(
      ::syscall(SYS_move_mount, tree, "", AT_FDCWD, target, MOVE_MOUNT_F_EMPTY_PATH));
}

inline int mount_setattr(int directory, const char* path, unsigned flags,
                         const mount_attr& change) {
  return static_cast<int>(
      ::syscall(SYS_mount_setattr, directory, path, flags, &change, sizeof change));
}

}  // namespace ashlar::mount_calls
