// The conditions under which a spare may replace a brick. docs/internals/spares.md gives the reason
// for each.
#pragma once

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

/// Checks that the volume's type and quorum put every acknowledged write on a brick that remains.
Outcome<Void> check_may_use_spares(const Volume& volume);

/// Checks a change of cluster.spare-after from `before` to `after`.
Outcome<Void> check_spare_after(const Services& services, const Volume& before,
                                const Volume& after);

/// Checks that all other bricks of the set are online, and that `lost` has failed. Suspends.
Outcome<Void> check_only_loss(Services& services, const Volume& volume, const Brick& lost);

/// For replace-brick: refuses if the brick is known to run on a node that is not connected.
/// Suspends.
Outcome<Void> check_can_be_stopped(Services& services, const Volume& volume, const Brick& old);

/// Checks all conditions, and returns the first suitable spare. Suspends, as long as it takes to
/// read the heal indices of the set.
/// errors  the condition that is not met, as `volume spare list` shows it
Outcome<Brick> plan_replacement(Services& services, const Volume& volume, const Brick& lost);

}  // namespace ashlar::glusterd
