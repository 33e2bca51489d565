// The steps with which one FXATTROP ends a new file (docs/internals/round-trips.md). They follow
// the unlock of compound_keys::unlock, and the brick runs each only if the earlier ones succeeded.
#pragma once

#include "core/keys.h"

namespace ashlar::compound_keys {

/// In an FXATTROP: a FirstLock on the same file, which the brick releases too. In the reply, with
/// the value 1: it has been released.
inline constexpr KeyName unlock_second{"ashlar.unlock-second"};

/// In an FXATTROP, with the value 1: the client will not use the descriptor again. In the reply:
/// the brick has closed it, so the client must not send a RELEASE.
inline constexpr KeyName then_release{"ashlar.then-release"};

}  // namespace ashlar::compound_keys
