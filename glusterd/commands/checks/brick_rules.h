// Checks on new bricks that run once, on the node that receives the command. The checks in
// glusterd/state run on every node and must not differ between releases.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "glusterd/state/command_error.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// Refuses more bricks than a volume may have.
Outcome<Void> check_brick_count(std::size_t count);

/// Refuses a name with control characters or a trailing blank, which come from a script's line ends
/// or quoting.
Outcome<Void> check_brick_characters(std::string_view name);

/// Whether `volume` is striped, and each replica set in `bricks` has its bricks on different hosts.
/// Applying a command asks for different hosts in a whole stripe, which adds no redundancy, so the
/// caller commits such a command with `force`.
bool is_well_placed_stripe(const Volume& volume, const std::vector<Brick>& bricks);

}  // namespace ashlar::glusterd
