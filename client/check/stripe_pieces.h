// Finds the pieces of striped files that are gone (docs/internals/striping.md).
#pragma once

#include <vector>

#include "client/check/volume.h"

namespace ashlar::fsck {

/// Returns the names in a directory that `child` has, but the stripe's first child lacks. Suspends.
Result<std::vector<Suspect>> find_stray_pieces(const Volume& volume, Xlator& stripe, Xlator& child,
                                               const NamesRequest& directory);
/// Only `purge` removes a piece, because a part of a file cannot be made a file. Suspends.
/// is_needed  says whether a brick of the first child has the file without a handle or a name
Result<Verdict> examine_piece(const Volume& volume, Xlator& stripe, Xlator& child,
                              const Examination& request,
                              const std::function<Result<bool>(const Gfid&)>& is_needed);

}  // namespace ashlar::fsck
