// Keeps geo-replication from copying the loss of a brick as the deletion of its files.
#pragma once

#include <string>

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

/// Records that the volume is about to continue without some of its files. Its sessions then copy
/// nothing until their secondaries have accepted it again. Returns a warning for the administrator,
/// which is empty if the volume has no session. Suspends.
/// errors  as Cluster::commit · a session runs, and a node is too old to hold it
Outcome<std::string> record_loss_of_files(Services& services, const std::string& volume);

/// For `volume start force`, which takes an empty directory for a brick: records the loss if the
/// other bricks of its set lack files. Suspends. errors  as record_loss_of_files
Outcome<Void> record_loss_of_blank_bricks(Services& services, const Volume& volume);

}  // namespace ashlar::glusterd
