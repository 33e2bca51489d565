// Keys with which a brick announces itself in its reply to SETVOLUME. GlusterFS's bricks send none
// of them, and GlusterFS's clients ignore them. See docs/internals/reconnect.md.
#pragma once

#include "core/keys.h"

namespace ashlar::handshake_keys {

/// With the value 1: the brick has ended this client's earlier sessions, so none of their requests
/// can still take effect.
inline constexpr KeyName fenced{"ashlar.fenced"};
/// The brick's cache epoch (cache_epoch_keys::epoch), as text. A different value after a reconnect
/// means that writes which were not synced may be lost.
inline constexpr KeyName boot_id{"ashlar.boot-id"};

}  // namespace ashlar::handshake_keys
