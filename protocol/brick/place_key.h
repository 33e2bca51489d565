// The key with which a brick checks the volfile of a client (docs/internals/generations.md).
#pragma once

#include "core/keys.h"

namespace ashlar::handshake_keys {

/// An option of protocol/server and of protocol/client, which sends it in SETVOLUME: the
/// translators above the brick, as text. In a refusal, with the value 1: the two texts differ.
inline constexpr KeyName place{"ashlar.place"};

}  // namespace ashlar::handshake_keys
