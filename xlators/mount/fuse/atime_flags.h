// The mount options that control access times.
#pragma once

#include <cstdint>
#include <string>

#include "core/result.h"

namespace ashlar::fuse {

/// libfuse supports few of these options, so they are applied after the mount.
struct AtimeFlags {
  std::uint64_t set = 0, clear = 0;  ///< MOUNT_ATTR_…, see mount_setattr(2).

  /// Removes these options from a comma-separated list. Of two that conflict, the last one wins.
  static AtimeFlags take_from(std::string& options);
  /// Blocks. errors  those of mount_setattr(2)
  Errno apply(const std::string& mount_point) const;
};

}  // namespace ashlar::fuse
