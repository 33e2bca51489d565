// How bricks and the self-heal daemon find the directory of features/trash, whose name can change.
#pragma once

#include "core/gfid.h"

namespace ashlar::trash {

/// The reserved gfid of the trash directory, which is the same on all bricks.
inline constexpr Gfid folder_gfid = Gfid::reserved(5);

}  // namespace ashlar::trash
