// How a brick reports that the block counts in a reply do not show the change.
#pragma once

#include "core/keys.h"

namespace ashlar::late_blocks {

/// In the reply to a change of a file's data, with the value 1: the brick's file system counts the
/// blocks of that change only later, as ZFS does.
inline constexpr KeyName key{"ashlar.late-blocks"};

}  // namespace ashlar::late_blocks
