// Lists the xattrs of an object on XFS without the limit of listxattr(2).
#pragma once

#include <string>
#include <vector>

#include "xlators/storage/posix/backend/backend.h"

namespace ashlar::posix {

/// The names of all xattrs of a regular file or directory, however many there are. Blocks.
/// errors  toobig: the file system is not XFS, or the object is of another type · the disk's
Result<std::vector<std::string>> xfs_xattr_names(const Node& node);

}  // namespace ashlar::posix
