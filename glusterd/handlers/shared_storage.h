// Creates and deletes the shared storage volume. See docs/guide/pools.md.
#pragma once

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

/// If the command sets cluster.enable-shared-storage, creates and starts the volume, or stops and
/// deletes it. The caller then commits the command. Repeating it after a failure completes the
/// work. Suspends.
/// errors  those of the command · fewer than two connected nodes · those of the volume commands
Outcome<Void> apply_shared_storage(Services& services, const SetOptions& command);

}  // namespace ashlar::glusterd
