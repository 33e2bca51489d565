// The directory of all shards, which clients and bricks must find under any mount. See
// docs/internals/sharding.md.
#pragma once

#include <string_view>

#include "core/gfid.h"
#include "core/keys.h"

namespace ashlar::shard {

/// Its name in the root of the volume.
inline constexpr std::string_view directory_name = ".shard";
inline constexpr Gfid directory_gfid{.bytes = {0xbe, 0x31, 0x86, 0x38, 0xe8, 0xa0, 0x4c, 0x6d, 0x97,
                                               0x7d, 0x7a, 0x93, 0x7a, 0xa8, 0x48, 0x06}};

/// In an ENTRYLK on the root, with the value 1: the lock is on the root of the volume, even if the
/// client has mounted a subdirectory.
inline constexpr KeyName volume_root_key{"ashlar.volume-root"};

}  // namespace ashlar::shard
