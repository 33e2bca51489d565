// The xdata keys of GlusterFS's protocol that only replicate uses.
#pragma once

#include "core/keys.h"
#include "protocol/heal.h"
#include "xlators/cluster/common/group_keys.h"

namespace ashlar::replicate::keys {

using namespace ashlar::keys;
using namespace ashlar::cluster::group_keys;

inline constexpr KeyName batch_fsync{"batch-fsync"};
inline constexpr KeyName bad_inode{"glusterfs.bad-inode"};
inline constexpr KeyName check_zero_filled{"check-zero-filled"};
inline constexpr KeyName is_zero_filled{"buf-has-zeroes"};

}  // namespace ashlar::replicate::keys
