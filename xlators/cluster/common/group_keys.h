#pragma once

#include "core/keys.h"

// Keys that translators of groups send (`spec/wire.md` §5.5).
namespace ashlar::cluster::group_keys {

inline constexpr KeyName gfid_changed{"gfid-changed"};
inline constexpr KeyName pathinfo{"trusted.glusterfs.pathinfo"};
inline constexpr KeyName node_uuid{"trusted.glusterfs.node-uuid"};

}  // namespace ashlar::cluster::group_keys
