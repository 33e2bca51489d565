// The daemon that expires the entries of a volume's recycle bin.
#pragma once

#include "glusterd/services/bricks.h"
#include "glusterd/services/volume_daemons.h"

namespace ashlar::glusterd {

/// Whether the recycle bin is on.
bool keeps_deletions(const Volume& volume);

/// It runs on the node of the first reachable brick, while the bin is on or still exists. A bin
/// that is to be emptied has a daemon on each of its nodes. The arguments must outlive the result.
VolumeDaemons::Kind recycle_daemon(const Settings& settings, const Bricks& bricks);

/// Whether the volume keeps deleted files, or its local brick still has a bin. Suspends.
bool uses_recycle_bin(const Volume& volume, const Brick& brick);

}  // namespace ashlar::glusterd
