// Makes all changes of a client durable, for syncfs, umount and glfs_fini.
#pragma once

#include <chrono>

#include "core/graph.h"
#include "xlators/mount/front/sync_errors.h"

namespace ashlar::front {

/// The longest wait for the checkpoint of a brick.
inline constexpr Nanos checkpoint_timeout = std::chrono::seconds(100);

/// Sends the acknowledged changes to the bricks, and waits for a checkpoint of each brick that has
/// unsynced changes of this client. It waits for no brick that is down. Bricks of GlusterFS cannot
/// be asked. Logs its error, which it reports only once.
/// errors  too few bricks have the changes on their disks · that of a buffered change
/// cost    0 without such changes, and otherwise 1 round trip and a sync of the bricks' file
///         systems. Suspends.
Result<Void> sync_volume(Graph& graph, SyncErrors& sync_errors, const Log& log);

}  // namespace ashlar::front
