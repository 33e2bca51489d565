// The checks before `remove-brick force`, which migrates no files.
#pragma once

#include <string>

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

/// With a lower replica count, checks that the replicas that stay have every change. If files leave
/// with the bricks, suspends geo-replication. Returns a warning or an empty text. The caller has
/// previewed the command. Suspends.
/// errors  as check_may_give_up, check_deleted_files and record_loss_of_files
Outcome<std::string> prepare_forced_removal(Services& services, const RemoveBricks& command);

}  // namespace ashlar::glusterd
