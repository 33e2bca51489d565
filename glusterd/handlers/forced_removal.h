// The checks before `remove-brick force`, which migrates no files.
#pragma once

#include <string>
#include <vector>

#include "glusterd/commands/new_bricks.h"

namespace ashlar::glusterd {

/// With a lower replica count, checks that the replicas that stay have every change. If files leave
/// with the bricks, suspends geo-replication. Returns a warning or an empty text. The caller has
/// previewed the command. Suspends.
/// errors  as check_may_give_up, check_loss_is_accepted, check_deleted_files and
///         record_loss_of_files
Outcome<std::string> prepare_forced_removal(Services& services, const RemoveBricks& command,
                                            LossConsent consent);

/// Commits the removal of the bricks `gone`. A replica that stays can miss a change after the first
/// check. Leaving replicas are therefore stopped until clients have no quorum without those that
/// stay, and the check is repeated.
/// Suspends. errors  as check_may_give_up and Cluster::commit; the bricks are started again
Outcome<Void> commit_without_late_changes(Services& services, const Volume& volume,
                                          const std::vector<Brick>& gone,
                                          const RemoveBricks& command, LossConsent consent);

}  // namespace ashlar::glusterd
