// How glusterd binds the directory of a dispersed brick to its position in the set.
#pragma once

namespace ashlar::brick_position {

/// The position in decimal, from 1. It is on .glusterfs, because heal copies the root's xattrs.
inline constexpr const char* xattr = "trusted.ashlar.fragment";

}  // namespace ashlar::brick_position
