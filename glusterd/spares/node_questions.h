// What one node asks another, or itself, about spares and the bricks that they may replace. Every
// function suspends, and fails if the node is not connected.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>

#include "glusterd/spares/spares.h"

namespace ashlar::glusterd {

enum class BrickState : std::uint8_t {
  online,
  offline,  ///< Its process has ended, or its node is not connected.
  stopped,  ///< glusterd has stopped it.
  unknown,  ///< Its node is connected, but gave no answer or is about to restart the brick.
};

/// Returns the state of each of `bricks` by its name.
std::map<std::string, BrickState> brick_states(Services& services, const Volume& volume,
                                               std::span<const Brick> bricks);

/// Examines the directory of a brick or a spare.
Outcome<DirectoryFacts> examine_directory(Services& services, const Volume& volume,
                                          const Brick& brick);

/// Asks the self-heal daemon on the node of `survivor`; see glusterfsd/admin/lost_brick.h.
Outcome<Void> confirm_loss(Services& services, const Volume& volume, const Brick& lost,
                           const Brick& survivor);

/// Whether that daemon reports that it reaches `lost`. False if it does not answer.
bool is_reached_by_heal(Services& services, const Volume& volume, const Brick& lost,
                        const Brick& survivor);

/// Checks that no connected peer is connected to the node of `lost`.
Outcome<Void> confirm_isolation(Services& services, const Volume& volume, const Brick& lost);

/// Removes the volume's id from the directory of a former spare.
Outcome<Void> release_spare(Services& services, const Volume& volume, const Brick& spare);

/// Returns the leader's outages of the volume: [{brick, offline_s, obstacle}].
Outcome<nlohmann::json> outages_at_leader(Services& services, const Volume& volume);

/// Serves these questions.
Outcome<nlohmann::json> answer_spare_question(Services& services, const Fields& fields);

}  // namespace ashlar::glusterd
