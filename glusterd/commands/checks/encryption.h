// Enforces storage.require-encryption in the commands that give a volume a brick or a spare.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <vector>

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

/// If the volume requires encryption, has the nodes of `bricks` check their disks. The directories
/// need not exist yet. Suspends.
/// errors  a brick is not on dm-crypt, or its node is not connected
Outcome<Void> check_bricks_encrypted(Services& services, const Volume& volume,
                                     const std::vector<Brick>& bricks);

/// Checks all bricks and spares if a change of options turns the requirement on. Suspends.
Outcome<Void> check_encryption_option(Services& services, const Volume& before,
                                      const Volume& after);

/// Serves brick_action::examine_encryption. Returns an object that has the name of each brick, with
/// the reason why it does not count as encrypted, or an empty string. Blocks.
nlohmann::json examine_encryption(const std::vector<Brick>& bricks);

}  // namespace ashlar::glusterd
