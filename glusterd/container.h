// What glusterd does for the bricks when it ends. See docs/guide/containers.md.
#pragma once

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

/// Has the running bricks of this node sync their disks, in case they are killed next. It does not
/// wait long for a slow disk. Suspends.
void request_last_checkpoints(Services& services);

/// Stops the daemons and the bricks if glusterd is the command of a container. The container ends
/// with its command, and a brick that is killed then takes the next start for a power loss. Nothing
/// may restart the processes any more. Suspends.
void stop_processes_of_container(const Settings& settings);

}  // namespace ashlar::glusterd
