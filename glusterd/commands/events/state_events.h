// The events of this node's bricks, peers, server quorum and geo-replication workers, and of the
// pool's snapshots.
#pragma once

#include "glusterd/commands/operation.h"

namespace ashlar::glusterd {

/// Compares their state four times a second, and posts an event for each difference. Suspends until
/// its fiber is canceled.
void watch_for_events(Services& services);

}  // namespace ashlar::glusterd
