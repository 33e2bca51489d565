// The keys with which translators keep changes from outliving their locks. See
// docs/internals/distribution.md and docs/internals/sharding.md.
#pragma once

#include <string_view>

#include "core/keys.h"

namespace ashlar {

/// In an error, within distribute: a connection changed while the caller held locks.
inline constexpr KeyName lost_locks_key{"ashlar.lost-locks"};

namespace cluster {

/// In an ENTRYLK on a directory, with the value 1: distribute sends the request to every subvolume
/// that it can reach, and fails only without the first. The key does not leave the client.
inline constexpr KeyName all_subvolumes_key{"ashlar.lock-all-subvolumes"};

/// In an FSTAT, with the value 1: the caller has taken a lock that replicate does not associate
/// with this file, and needs the changes of its last holder. Replicate therefore finds out again
/// which replicas are good. Bricks do not use the key.
inline constexpr KeyName after_lock_key{"ashlar.after-lock"};

/// The domain of an EntrylkContention with which a replica or disperse set reports that one of its
/// bricks has connected. That brick would miss every change that relies on an older lock, so a
/// translator that caches such locks releases them.
inline constexpr std::string_view brick_connected_domain = "ashlar.brick-connected";

}  // namespace cluster
}  // namespace ashlar
