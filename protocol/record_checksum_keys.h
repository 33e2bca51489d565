// How a client and a brick agree on checksums of RPC records. See docs/internals/wire-protocol.md.
#pragma once

#include "core/keys.h"

namespace ashlar::handshake_keys {

/// In the dictionary of SETVOLUME, with the value 1: the client accepts checksums. A brick that
/// agrees sends them from its reply on, and the client does so once it has received one.
inline constexpr KeyName record_checksums{"ashlar.crc"};

}  // namespace ashlar::handshake_keys
