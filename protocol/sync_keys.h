// Requests for durability that one client translator passes to another.
#pragma once

#include "core/keys.h"

namespace ashlar::sync_keys {

/// In an unlink: distribute answers when the removal would survive a power loss. Unlike an fsyncdir,
/// this does not need the subvolumes that have nothing to do with the name.
inline constexpr KeyName durable_unlink{"ashlar.unlink-durably"};

}  // namespace ashlar::sync_keys
