// Keys in the xdata of glusterd's reply to GETSPEC. See docs/internals/generations.md.
#pragma once

#include "core/keys.h"

namespace ashlar::getspec_keys {

/// The other nodes of the pool: HOST:PORT and a blank for each. GlusterFS's mounts read it too.
inline constexpr KeyName other_servers{"cluster.brick-vol-servers"};
/// With the value 1: the volume is started, so bricks that do not answer may be about to.
inline constexpr KeyName is_started{"ashlar.is-started"};

}  // namespace ashlar::getspec_keys
