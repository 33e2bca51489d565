// The events of snapshots and clones that are taken in the background. SNAPSHOT_CREATED is not
// among them, because the pool's leader derives it from the configuration.
#pragma once

#include <string>

#include "core/lane.h"
#include "glusterd/state/state.h"

namespace ashlar::glusterd {

/// Posts the event of a complete clone, or those of the limits that a new snapshot has reached.
void post_capture_success(const Lane& lane, const ClusterState& state, const Snapshot& snapshot);
void post_capture_failure(const Lane& lane, const ClusterState& state, const Snapshot& snapshot,
                          const std::string& error);

}  // namespace ashlar::glusterd
