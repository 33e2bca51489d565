// The state transition of each command, and the checks that several commands use.
// ClusterState::apply dispatches to these functions.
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
Outcome<Change> apply_command(ClusterState& state, const RenameHost& command);
Outcome<Change> apply_command(ClusterState& state, const RemoveThinArbiter& command);
Outcome<Change> apply_command(ClusterState& state, const DeleteSnapshot& command);
Outcome<Change> apply_command(ClusterState& state, const BeginSnapshot& command);
Outcome<Change> apply_command(ClusterState& state, const FinishSnapshot& command);
Outcome<Change> apply_command(ClusterState& state, const FinishClone& command);
Outcome<Change> apply_command(ClusterState& state, const EndCapture& command);
Outcome<Change> apply_command(ClusterState& state, const DropSnapshot& command);
Outcome<Change> apply_command(ClusterState& state, const ActivateSnapshot& command);
Outcome<Change> apply_command(ClusterState& state, const RestoreSnapshot& command);
Outcome<Change> apply_command(ClusterState& state, const FinishSnapshotBricks& command);
Outcome<Change> apply_command(ClusterState& state, const ConfigureSnapshots& command);
Outcome<Change> apply_command(ClusterState& state, const ScheduleSnapshots& command);
Outcome<Change> apply_command(ClusterState& state, const SetOptions& command);
Outcome<Change> apply_command(ClusterState& state, const ResetOptions& command);
Outcome<Change> apply_command(ClusterState& state, const ProfileVolume& command);
Outcome<Change> apply_command(ClusterState& state, const SwitchGranularHeal& command);
Outcome<Change> apply_command(ClusterState& state, const BarrierVolume& command);
Outcome<Change> apply_command(ClusterState& state, const SwitchQuota& command);
Outcome<Change> apply_command(ClusterState& state, const SetQuotaLimits& command);
Outcome<Change> apply_command(ClusterState& state, const SetBitrot& command);
Outcome<Change> apply_command(ClusterState& state, const SetQosRule& command);
Outcome<Change> apply_command(ClusterState& state, const ChangeClasses& command);
Outcome<Change> apply_command(ClusterState& state, const ChangeGeorep& command);
Outcome<Change> apply_command(ClusterState& state, const LabelNode& command);
Outcome<Change> apply_command(ClusterState& state, const SetMaintenance& command);
Outcome<Change> apply_command(ClusterState& state, const ForgetNode& command);
Outcome<Change> apply_command(ClusterState& state, const AddSpare& command);
Outcome<Change> apply_command(ClusterState& state, const RemoveSpare& command);
Outcome<Change> apply_command(ClusterState& state, const UseSpare& command);
Outcome<Change> apply_command(ClusterState& state, const CatchUp& command);
Outcome<Change> apply_command(ClusterState& state, const ChangeWebhook& command);
Outcome<Change> apply_command(ClusterState& state, const SetEventOption& command);
Outcome<Change> apply_command(ClusterState& state, const SwitchS3& command);
Outcome<Change> apply_command(ClusterState& state, const AddS3Key& command);
Outcome<Change> apply_command(ClusterState& state, const RemoveS3Key& command);
Outcome<Change> apply_command(ClusterState& state, const AddProvisioner& command);
Outcome<Change> apply_command(ClusterState& state, const RemoveProvisioner& command);
Outcome<Change> apply_command(ClusterState& state, const CreateAuthority& command);
Outcome<Change> apply_command(ClusterState& state, const SetAccessMode& command);
Outcome<Change> apply_command(ClusterState& state, const AddGrant& command);
Outcome<Change> apply_command(ClusterState& state, const RemoveGrant& command);
Outcome<Change> apply_command(ClusterState& state, const SwitchConsole& command);
Outcome<Change> apply_command(ClusterState& state, const AddConsoleToken& command);
Outcome<Change> apply_command(ClusterState& state, const RemoveConsoleToken& command);
Outcome<Change> apply_command(ClusterState& state, const SetMute& command);

/// errors  the command would leave a volume of a secured pool with RDMA alone
Outcome<Void> check_transport_is_secure(const ClusterState& state, const Command& command);

/// Drops the spares of deleted volumes, and those whose directory overlaps a brick. Returns whether
/// it changed the state.
bool drop_used_spares(ClusterState& state);

/// errors  the change switches off an option that geo-replication needs
Outcome<Void> check_georep_options(const VolumeRecord& before, const VolumeRecord& after);

/// errors  the volume is not started, or bitrot is off in spite of `must_be_on`
Outcome<Void> check_bitrot(const Volume& volume, bool must_be_on);
bool is_scrub_paused(const Volume& volume);

Outcome<Change> apply_command(ClusterState& state, const ResetUuid& command);

Outcome<Void> check_quota_is_enabled(const Volume& volume);

/// A snapshot or clone of the volume that is being captured, or the volume itself as such a clone.
const Snapshot* unfinished_capture(const ClusterState& state, const std::string& volume);
/// errors  the volume's bricks hold snapshots or clones, so it must not be deleted
Outcome<Void> check_has_no_snapshots(const ClusterState& state, const Volume& volume);

/// errors  a volume cannot have this name
Outcome<Void> check_volume_name(const std::string& name);

// Checks for both volume creation and expansion. Their errors use GlusterFS's texts.

/// Checks the type and the counts of a volume with one geometry against its bricks.
Outcome<Void> check_counts(const Volume& volume);
/// Checks that the volfile names, which contain volume, host and path, fit into a file name.
Outcome<Void> check_lengths(const Volume& volume, const std::vector<Brick>& bricks);
/// Checks that each brick has the form "HOST:/path".
Outcome<Void> check_spelling(const std::vector<Brick>& bricks);
/// Checks that no two of `bricks` that would form one subvolume of `group` bricks are on one host.
Outcome<Void> check_order(const Volume& volume, std::size_t group,
                          const std::vector<Brick>& bricks);
/// Checks that each brick's host is in `node_names`, and that no brick overlaps a brick of an
/// existing volume or another one of `bricks`.
Outcome<Void> check_places(const ClusterState& state, const std::vector<std::string>& node_names,
                           const std::vector<Brick>& bricks);

/// Returns the volume's record for modification.
/// errors  "Volume V does not exist"
Outcome<VolumeRecord*> get_mutable(ClusterState& state, const std::string& name);

/// The value of qos.rules; empty if the volume has no rules.
std::string qos_rules_text(const Volume& volume);

}  // namespace ashlar::glusterd
