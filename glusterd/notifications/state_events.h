// The events of this node's peers, server quorum and geo-replication workers, and of the pool's
// snapshots. ServiceProcess posts those of bricks and daemons.
#pragma once

#include "core/sync.h"
#include "glusterd/commands/operation.h"

namespace ashlar::glusterd {

/// Compares their state four times a second, and posts an event for each difference. Suspends until
/// its fiber is canceled.
/// changed  causes a comparison at once, so that a state that lasts only briefly is not missed
void watch_for_events(Services& services, Condition& changed);

}  // namespace ashlar::glusterd
