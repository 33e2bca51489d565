// The key with which libgfapi finds the offset of an append. Bricks ignore it.
#pragma once

#include "core/keys.h"

namespace ashlar::append_keys {

/// In an FSTAT: the caller needs only the size, as the offset of its next append. While appends are
/// queued, write-behind replies with the offset after them and with no other attribute.
inline constexpr KeyName offset_only{"ashlar.append-offset-only"};

}  // namespace ashlar::append_keys
