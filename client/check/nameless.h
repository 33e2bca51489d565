// Examines and repairs a file that has a handle but no name on some bricks of a subvolume.
#pragma once

#include "client/check/volume.h"

namespace ashlar::fsck {

/// Suspends.
Result<Verdict> examine_nameless(Volume& volume, Xlator& subvolume, const Gfid& gfid, Mode mode);

}  // namespace ashlar::fsck
