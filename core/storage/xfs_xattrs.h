// Lists the xattrs of a file on XFS, which can have more names than listxattr(2) returns.
#pragma once

#include <string>
#include <vector>

#include "core/result.h"

namespace ashlar {

/// Returns all names, as listxattr(2) spells them. Blocks.
/// fd         an open regular file or directory
/// directory  any open directory of the same file system
/// errors     opnotsupp: the file system is not XFS · perm: the caller lacks CAP_SYS_ADMIN
Result<std::vector<std::string>> list_xfs_xattrs(int fd, int directory);

}  // namespace ashlar
