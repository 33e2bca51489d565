// Restores what a rollback has removed from a dispersed file (docs/guide/salvage.md).
#pragma once

#include <nlohmann/json.hpp>
#include <vector>

#include "glusterd/commands/feature.h"

namespace ashlar::glusterd {

/// Has the bricks build a new, nameless file from the fragments that they have kept of `gfid`, and
/// returns the data of the reply. `copies` lists those fragments, each brick's newest first. The
/// original file and the kept fragments do not change. Suspends.
/// errors  too few fragments have data · a brick's
Outcome<nlohmann::json> restore_rolled_back(Services& services, const Volume& volume,
                                            const Gfid& gfid,
                                            const std::vector<nlohmann::json>& copies);

}  // namespace ashlar::glusterd
