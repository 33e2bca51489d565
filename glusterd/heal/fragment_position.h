// Binds the directory of a dispersed brick to its position in the set. A fragment does not record
// its position, and at another one it would decode to wrong data without an error.
#pragma once

#include "glusterd/state/command_error.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// Records the position at the brick's first start, and compares it at each later one. Does nothing
/// for a brick of another type. Blocks.
/// errors  the directory has the files of another position
Outcome<Void> claim_fragment_position(const Volume& volume, const Brick& brick);

}  // namespace ashlar::glusterd
