// Checks that no host, rack or zone holds too many bricks of one replica set or disperse set. See
// docs/guide/failure-domains.md.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "glusterd/state/state.h"

namespace ashlar::glusterd {

/// The value of cluster.failure-domain: "host", "rack" or "zone".
std::string failure_domain(const ClusterState& state);

/// Checks that the nodes of one set have the label of the failure domain, and that no rack or zone
/// holds more of its bricks than it can lose. Does nothing if the failure domain is the host.
Outcome<Void> check_set_domains(const ClusterState& state, const Volume& volume,
                                std::span<const Brick> set);

/// Checks the sets that get new bricks. The error proposes a safe order, if it finds one. A command
/// with `force` passes, and so does one that is invalid for another reason.
Outcome<Void> check_placement(const ClusterState& state, CreateVolume command);
Outcome<Void> check_placement(const ClusterState& state, AddBricks command);

/// Checks that a set is spread over hosts and failure domains at least as well with `target` as
/// with `source`, which is a brick of the volume.
Outcome<Void> check_replacement_place(const ClusterState& state, const Volume& volume,
                                      const Brick& source, const Brick& target);

}  // namespace ashlar::glusterd
