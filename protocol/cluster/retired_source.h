// How a brick tells the clients that have a file open that it is migrating away.
#pragma once

#include <sys/stat.h>

#include "core/iatt.h"
#include "core/keys.h"

namespace ashlar::retired_source {

/// In the xdata of a cache invalidation without flags, which clients of earlier releases ignore.
/// Also in the reply to an OPEN that may have opened a linkto file.
inline constexpr KeyName key{"ashlar.source-retired"};

/// Whether a change of attributes has given a file the mode of a linkto file.
inline bool is_retired(const Iatt& before, const Iatt& after) {
  return after.mode == (S_IFREG | S_ISVTX) && before.mode != after.mode;
}

}  // namespace ashlar::retired_source
