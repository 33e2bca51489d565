// Moves the objects of one brick to the names that another brick has for them.
#pragma once

#include "xlators/cluster/common/recovery/name_survey.h"

namespace ashlar::cluster {

/// Renames each object on `sink` from a name that `reference` lacks to one that only `reference`
/// has, and updates the survey. An interruption thus leaves each object under its old or its new
/// name, or as an anonymous inode. Returns true if it has changed the brick.
/// cost  3 round trips for each rename, and 4 more if it replaces a file. Suspends.
/// errors  the bricks'
Result<bool> repeat_renames(ChildGroup& group, Call& call, NameSurvey& survey,
                            std::size_t reference, std::size_t sink);

}  // namespace ashlar::cluster
