#pragma once

#include "xlators/storage/posix/backend.h"

namespace ashlar::posix {

/// The answer to a name of protocol/rebalance_keys.h. Blocks; any thread.
/// errors  nodata: no such question · those of the disk
/// cost    a count reads some thousand handles; gfids a sixteenth of all
Result<std::string> take_census(const Brick& brick, std::string_view question);

}  // namespace ashlar::posix
