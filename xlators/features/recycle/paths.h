// Finds the path of an object by its gfid, without telling the caller more than it may know.
#pragma once

#include <string>

#include "core/xlator.h"

namespace ashlar::recycle {

/// Returns a path of the object whose directories the caller may all search. The result is empty if
/// there is none, or if the object does not exist. Suspends.
/// owner  sends the requests to its child, as `own`
/// cost   2 round trips, and 1 for each component of the path
Result<std::string> searchable_path(Xlator& owner, const Call& own, const Call& caller,
                                    const Gfid& gfid);

}  // namespace ashlar::recycle
