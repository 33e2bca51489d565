// The events of this node's bricks, of its connections to peers, and of server quorum.
#pragma once

#include "glusterd/commands/operation.h"

namespace ashlar::glusterd {

/// Compares their state four times a second, and posts an event for each difference. Suspends until
/// its fiber is canceled.
void watch_for_events(Services& services);

}  // namespace ashlar::glusterd
