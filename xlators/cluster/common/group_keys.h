// The xdata keys and virtual xattrs that replicate and disperse both use.
#pragma once

#include "core/keys.h"

namespace ashlar::cluster::group_keys {

inline constexpr KeyName gfid_changed{"gfid-changed"};
inline constexpr KeyName pathinfo{"trusted.glusterfs.pathinfo"};
inline constexpr KeyName node_uuid{"trusted.glusterfs.node-uuid"};

}  // namespace ashlar::cluster::group_keys
