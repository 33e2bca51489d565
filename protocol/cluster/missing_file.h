// How protocol/client tells its parent why a descriptor is bad. The key never leaves the client.
#pragma once

#include "core/keys.h"

namespace ashlar::missing_file {

/// In an EBADFD: the descriptor cannot be reopened because the brick lacks the file. Without this
/// key, the descriptor has lost a lock on that brick.
inline constexpr KeyName key{"ashlar.file-is-missing"};

}  // namespace ashlar::missing_file
