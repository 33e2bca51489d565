// Operations on the whole file system: statfs and syncfs.
#pragma once

#include "core/iobuf.h"
#include "xlators/mount/fuse/fuse_api.h"

namespace ashlar::fuse {

void add_file_system_operations(fuse_lowlevel_ops& ops);

bool is_syncfs(const IoBuf& request);
/// libfuse has no operation for SYNCFS, so it gets a STATFS, whose handler sees the real request.
IoBuf syncfs_as_statfs(const IoBuf& request);

}  // namespace ashlar::fuse
