// Keeps a feature from being switched on while a user's object has the name of its directory.
#pragma once

#include <string>
#include <vector>

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

/// Returns the reserved names of options that belong to something else in the roots of these local
/// bricks. Blocks.
std::vector<std::string> taken_names(const std::vector<Brick>& bricks);

/// Asks the nodes that are connected, if `after` switches on such a feature. Suspends.
Outcome<Void> check_taken_names(Services& services, const Volume& before, const Volume& after);

}  // namespace ashlar::glusterd
