// The POSIX lock with which a mount says that its programs use a file as shared memory. While it
// exists, the bricks grant other clients no lock on the file. See docs/internals/locks.md.
#pragma once

#include <cstdint>
#include <limits>

#include "core/fops.h"

namespace ashlar::mapping_lock {

/// It is an ordinary read lock on this byte, so that it is reclaimed, restored and moved as one.
inline constexpr std::int64_t offset = std::numeric_limits<std::int64_t>::max() - 1;

inline const LkOwner& owner() {
  static const LkOwner value = LkOwner::from_number(0x6173'686c'2e6d'6170);  // "ashl.map"
  return value;
}

inline Flock request(bool is_held) {
  return {.type = is_held ? Flock::read : Flock::unlock,
          .start = offset,
          .len = 1,
          .lk_owner = owner()};
}

}  // namespace ashlar::mapping_lock
