// How a brick reports that a checkpoint has made a fragment durable.
#pragma once

#include "core/keys.h"

namespace ashlar::disperse_keys {

/// In the reply with `atomic_writes`: the fragment has no undo log, and has not changed since the
/// brick's last checkpoint began. The value is the time of that checkpoint as the brick has stored
/// it, in seconds since 1970, or 0 if the brick cannot vouch for one.
inline constexpr KeyName checkpointed_at{"ashlar.checkpointed-at"};

}  // namespace ashlar::disperse_keys
