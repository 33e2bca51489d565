// The keys with which a client that resumes a mount makes the bricks fence its predecessors. They
// are options of protocol/client, which sends them with SETVOLUME. See
// docs/internals/client-restart.md.
#pragma once

#include "core/keys.h"

namespace ashlar::mount_keys {

/// A random text that all clients of one mount share.
inline constexpr KeyName token{"ashlar.mount-token"};
/// A number that grows each time that the mount is resumed. The brick ends the sessions that have
/// the same token and a smaller number before it answers.
inline constexpr KeyName epoch{"ashlar.mount-epoch"};

}  // namespace ashlar::mount_keys
