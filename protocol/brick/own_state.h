// The xattrs of a brick's root that describe the brick, and not the volume's root directory.
#pragma once

#include <string_view>

#include "protocol/cluster/late_clients.h"
#include "protocol/inode_keys.h"

namespace ashlar {

/// Heal neither copies nor removes these. Bricks omit them from listings, so that the heal of
/// GlusterFS and of earlier releases does not either.
inline bool is_state_of_brick(std::string_view name) {
  return name == lock_keys::posix_locks_xattr.text || name == late_clients::replicas_xattr.text;
}

}  // namespace ashlar
