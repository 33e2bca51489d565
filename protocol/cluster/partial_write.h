// How replicate tells distribute where an append began that it has failed for lack of space.
#pragma once

#include "core/keys.h"

namespace ashlar::partial_write {

/// In the ENOSPC of a WRITE that too few replicas have completed: the size of the file before it.
inline constexpr KeyName size_before{"ashlar.size-before-write"};

}  // namespace ashlar::partial_write
