// One function for each command; see ClusterState::apply.
#pragma once

#include "glusterd/state/commands.h"
#include "glusterd/state/state.h"

namespace ashlar::glusterd {

Outcome<Change> apply_command(ClusterState& state, const CreateVolume& command);
Outcome<Change> apply_command(ClusterState& state, const StartVolume& command);
Outcome<Change> apply_command(ClusterState& state, const StopVolume& command);
Outcome<Change> apply_command(ClusterState& state, const DeleteVolume& command);
Outcome<Change> apply_command(ClusterState& state, const AddBricks& command);
Outcome<Change> apply_command(ClusterState& state, const RemoveBricks& command);
Outcome<Change> apply_command(ClusterState& state, const Decommission& command);
Outcome<Change> apply_command(ClusterState& state, const ReplaceBrick& command);
Outcome<Change> apply_command(ClusterState& state, const SetOptions& command);
Outcome<Change> apply_command(ClusterState& state, const ResetOptions& command);
Outcome<Change> apply_command(ClusterState& state, const ProfileVolume& command);
Outcome<Change> apply_command(ClusterState& state, const SwitchGranularHeal& command);
Outcome<Change> apply_command(ClusterState& state, const BarrierVolume& command);
Outcome<Change> apply_command(ClusterState& state, const ResetUuid& command);

// Checks that creation and growth of volumes share; errors in GlusterFS's words.

/// Files are named after volume, host and path.
Outcome<Void> check_lengths(const Volume& volume, const std::vector<Brick>& bricks);
/// Bricks are "HOST:/path".
Outcome<Void> check_spelling(const std::vector<Brick>& bricks);
/// No two of `bricks` that would be in one group of `volume` are on one host.
Outcome<Void> check_order(const Volume& volume, std::size_t group,
                          const std::vector<Brick>& bricks);
/// The hosts are nodes that this one can reach, and no brick is in use, by another volume or by
/// another of `bricks`. `node_names` mean this node.
Outcome<Void> check_places(const ClusterState& state, const std::vector<std::string>& node_names,
                           const std::vector<Brick>& bricks);

/// Volume V, to be changed. errors  "Volume V does not exist"
Outcome<VolumeRecord*> get_mutable(ClusterState& state, const std::string& name);

}  // namespace ashlar::glusterd
