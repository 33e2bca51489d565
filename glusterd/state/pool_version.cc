// Lists what each pool version can apply, and refuses commands that are too new for a peer.
#include "glusterd/state/pool_version.h"

#include <fmt/format.h>

#include <algorithm>

#include "glusterd/state/state_text.h"
#include "protocol/json/bytes.h"
#include "volfiles/option_value.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

template <class... Types>
bool is_one_of(const Command& command) {
  return (std::holds_alternative<Types>(command) || ...);
}

/// Earlier versions do not know the key, have other rules for it, or cannot run the feature.
std::uint32_t version_of_option(const std::string& key, bool is_switched_on) {
  const VolumeOption* option = find_option(key);
  if (option == nullptr || (option->is_off_in_any_version && !is_switched_on)) return 1;
  return option->pool_version;
}

/// Returns 1 for a command that sets and resets no option.
std::uint32_t version_of_options(const Command& command) {
  if (const auto* reset = std::get_if<ResetOptions>(&command))
    return version_of_option(reset->key, false);
  std::uint32_t version = 1;
  if (const auto* set = std::get_if<SetOptions>(&command))
    for (const auto& [key, value] : set->options)
      version = std::max(version, version_of_option(key, parse_boolean(value).value_or(true)));
  return version;
}

bool needs_version_5(const Command& command) {
  if (const auto* create = std::get_if<CreateVolume>(&command))
    return !create->volume.thin_arbiters.empty();
  if (const auto* reset = std::get_if<ResetOptions>(&command)) return is_user_key(reset->key);
  if (const auto* finish = std::get_if<FinishSnapshot>(&command))
    return !finish->stale_bricks.empty();
  if (const auto* report = std::get_if<FinishSnapshotBricks>(&command)) return report->is_heal;
  if (const auto* change = std::get_if<ChangeGeorep>(&command))
    return change->verb == georep_loss_verb;
  return false;
}

bool needs_version_4(const Command& command) {
  if (const auto* add = std::get_if<AddBricks>(&command)) return !add->class_name.empty();
  return is_one_of<SwitchS3, AddS3Key, RemoveS3Key, AddProvisioner, RemoveProvisioner,
                   ChangeClasses, SwitchConsole, AddConsoleToken, RemoveConsoleToken, SetMute>(
      command);
}

}  // namespace

// A command that is not listed here needs the newest version, so a new command is safe by default.
std::uint32_t required_pool_version(const Command& command) {
  if (const auto* add = std::get_if<AddS3Key>(&command); add && !s3::has_generated_form(add->key))
    return 7;
  if (const auto* add = std::get_if<AddGrant>(&command); add && add->grant.squashes_root) return 7;
  if (const auto* create = std::get_if<CreateVolume>(&command);
      create && create->volume.xattr_form == XattrForm::user)
    return 7;
  if (is_one_of<RenameHost, CreateAuthority, SetAccessMode, AddGrant, RemoveGrant>(command))
    return 6;
  if (needs_version_5(command)) return 5;
  if (needs_version_4(command)) return 4;
  const std::uint32_t of_options = version_of_options(command);
  // Earlier versions would store another name in place of one that is not UTF-8.
  if (json_bytes::has_escaped_bytes(encode(command))) return std::max(of_options, 3U);
  if (is_one_of<SetOptions, ResetOptions>(command)) return of_options;
  if (is_one_of<CreateVolume, StartVolume, StopVolume, DeleteVolume, AddBricks, RemoveBricks,
                Decommission, ReplaceBrick, ProfileVolume, SwitchGranularHeal, BarrierVolume,
                ResetUuid>(command))
    return 1;
  if (const auto* begin = std::get_if<BeginSnapshot>(&command))
    return begin->snapshot.has_options || !begin->snapshot.missing_bricks.empty() ? 3 : 2;
  if (const auto* clone = std::get_if<FinishClone>(&command)) return clone->options.empty() ? 2 : 3;
  if (const auto* restore = std::get_if<RestoreSnapshot>(&command))
    return restore->refills_bricks ? 3 : 2;
  if (is_one_of<RemoveThinArbiter, DeleteSnapshot, FinishSnapshot, EndCapture, DropSnapshot,
                ActivateSnapshot, FinishSnapshotBricks, ConfigureSnapshots, ScheduleSnapshots,
                SetBitrot, ChangeGeorep, SwitchQuota, SetQuotaLimits, LabelNode, SetMaintenance,
                ForgetNode, AddSpare, RemoveSpare, UseSpare, CatchUp, ChangeWebhook, SetEventOption,
                SetQosRule>(command))
    return 2;
  return pool_version_max;
}

std::uint32_t pool_version(const ClusterState& state) {
  std::uint32_t version = pool_version_max;
  for (const Peer& peer : state.peers) version = std::min(version, peer.pool_version);
  return version;
}

std::string peers_older_than(const ClusterState& state, std::uint32_t version) {
  std::string names;
  for (const Peer& peer : state.peers) {
    if (peer.pool_version >= version) continue;
    if (!names.empty()) names += ", ";
    names += peer.hostnames.empty() ? peer.uuid.text() : peer.hostnames.front();
  }
  return names;
}

Outcome<Void> check_pool_version(const ClusterState& state, const Command& command) {
  const std::string older = peers_older_than(state, required_pool_version(command));
  if (older.empty()) return Void{};
  return refuse(fmt::format("this command is not available until all nodes are upgraded. Upgrade "
                            "Ashlar and restart glusterd on: {}",
                            older),
                cli_protocol::op_errno::not_supported);
}

}  // namespace ashlar::glusterd
