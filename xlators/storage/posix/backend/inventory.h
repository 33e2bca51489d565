// The file inventory of a brick, which rebalance uses to estimate its work and to find files by
// gfid.
#pragma once

#include "xlators/storage/posix/backend/backend.h"

namespace ashlar::posix {

/// Answers a virtual xattr of protocol/keys/rebalance.inc. Blocks; any thread.
/// errors  nodata: unknown name · those of the disk
/// cost    a count reads a few thousand handles; a list of gfids reads a sixteenth of all handles
Result<std::string> read_inventory(const Brick& brick, std::string_view query);

}  // namespace ashlar::posix
