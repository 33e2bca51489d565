// Converts attributes, times and locks between the protocol's types and those of POSIX.
#pragma once

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "core/fops.h"

namespace ashlar::front {

struct stat to_stat(const Iatt& iatt);
struct statvfs to_statvfs(const Statvfs& from);
FileTime to_file_time(const timespec& time);
/// errors  inval: an unknown type
Result<Flock> to_flock(const struct flock& lock, std::uint32_t pid);
struct flock to_posix(const Flock& lock);

}  // namespace ashlar::front
