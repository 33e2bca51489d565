// Applies a pod's fsGroup to a claim.
#pragma once

#include <sys/types.h>

#include "csi/status.h"

namespace ashlar::csi {

/// Gives everything in the directory that group and the mode g+rw, and each directory also g+xs.
/// The root is changed last, and nothing happens if it has that group and g+rwxs already. The
/// function never follows a symbolic link. Blocks.
Outcome<Void> apply_mount_group(int directory, gid_t group);

}  // namespace ashlar::csi
