// Which bricks hold the copies of snapshots and clones, and which a snapshot can do without.
// See docs/internals/snapshot-management.md.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "glusterd/state/state.h"

namespace ashlar::glusterd {

using BrickFilter = std::function<bool(const Brick&)>;

/// The set of `volume` that contains the brick; empty if there is none.
std::span<const Brick> set_containing(const Volume& volume, const Brick& brick);

/// Whether those bricks of `set` for which `is_present` holds can serve its files.
bool are_enough_bricks(const Volume& volume, std::span<const Brick> set,
                       const BrickFilter& is_present);

/// An absent brick of the first set that has too few present ones, or nullptr.
const Brick* indispensable_brick(const Volume& volume, const BrickFilter& is_present);

/// Whether this brick, in its current place in the volume, took part in the capture.
bool has_captured(const Snapshot& snapshot, const Brick& brick);

/// The bricks of the origin that took part in the capture.
std::vector<Brick> capturing_bricks(const Snapshot& snapshot);

/// The bricks that `pending_bricks` can name, each name once.
std::vector<Brick> involved_bricks(const Snapshot& snapshot);

/// The names of the clones that have a brick inside one of `bricks`.
std::vector<std::string> clones_inside(const ClusterState& state, const std::vector<Brick>& bricks);

/// Tells the administrator which clones and snapshots would be lost with the directories of these
/// bricks. Empty if there are none.
std::string stored_copies_warning(const ClusterState& state, const std::vector<Brick>& bricks);

}  // namespace ashlar::glusterd
