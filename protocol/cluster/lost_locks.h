// The key with which an operation learns that it must take its locks again. See
// docs/internals/distribution.md.
#pragma once

#include "core/keys.h"

namespace ashlar {

/// In an error, within distribute: a connection changed while the caller held locks.
inline constexpr KeyName lost_locks_key{"ashlar.lost-locks"};

}  // namespace ashlar
