// What features/shard tells features/worm.
#pragma once

#include "core/keys.h"

namespace ashlar::worm_keys {

/// In a WRITE to a shard, whose fd is always anonymous: the caller has opened the file itself.
inline constexpr KeyName is_opened{"ashlar.worm.is-opened"};

}  // namespace ashlar::worm_keys
