// Tells an application's sync of a directory from one with which a translator orders its own steps.
// Only the former may consume the report of lost changes (docs/internals/reconnect.md).
#pragma once

#include <fcntl.h>

#include "core/inode.h"

namespace ashlar::directory_sync {

/// An anonymous fd whose sync reports errors like that of an fd that has just been opened.
inline FdPtr fd_for_application(const InodePtr& directory) {
  return Fd::anonymous(directory, O_RDONLY | O_DIRECTORY | O_SYNC);
}

inline bool is_internal(const Fd& fd) {
  return fd.is_anonymous() && fd.inode()->is_dir() && (fd.flags() & O_SYNC) == 0;
}

}  // namespace ashlar::directory_sync
