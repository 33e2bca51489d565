// Explains which names keep a directory in split brain.
#pragma once

#include <string>

#include "core/graph.h"

namespace ashlar {

/// Names the first entry of the directory that leads to different objects on the bricks of `group`,
/// those bricks, and the remedy. Returns an empty string if there is none. Suspends.
/// path    of the directory, as the administrator gave it
/// errors  those of a brick
Result<std::string> describe_name_conflict(Xlator& group, const InodePtr& directory,
                                           const std::string& path);

}  // namespace ashlar
