// What our own clients say of an RMDIR or RENAME beyond GlusterFS's protocol, which knows names only; bricks that do not know
// it pass it by.
#pragma once

#include "core/keys.h"

namespace ashlar::victim_keys {

/// In the request: the gfid of the directory that is to go. Another one of that name stays.
inline constexpr KeyName directory{"ashlar.victim"};
/// In the request, with the value 1: the client has locked that directory for changes of names. Whoever makes something there waits
/// for it, and has other locks: the brick must not wait for these.
inline constexpr KeyName is_locked{"ashlar.victim-is-locked"};

}  // namespace ashlar::victim_keys
