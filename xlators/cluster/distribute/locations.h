// Answers glusterfs.locations for a file that lies on one subvolume.
#pragma once

#include <string_view>

#include "core/xlator.h"

namespace ashlar::distribute {

/// Returns a line for each range of the file that has data.
/// name  the xattr's name, with or without an offset
/// errors  nodata: not a regular file · inval: a bad offset · notconn: the file is unreachable
/// Suspends; cost 2 round trips, and 2 for each line
Result<DictReply> list_locations(Xlator& distribute, const Call& caller, std::string_view name,
                                 const InodePtr& file);

}  // namespace ashlar::distribute
