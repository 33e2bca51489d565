// Lists what each pool version can apply, and refuses commands that are too new for a peer.
#include "glusterd/state/pool_version.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>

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

bool is_key_in(std::span<const std::string_view> keys, const std::string& key) {
  const VolumeOption* option = find_option(key);
  return option != nullptr && std::ranges::find(keys, option->key) != keys.end();
}

/// Version 1 does not know these keys, or has other rules for them.
constexpr std::string_view keys_of_version_2[] = {"network.checksums",
                                                  "performance.delegations",
                                                  "performance.delegation-cache-size",
                                                  "performance.read-ahead-size",
                                                  "storage.linux-aio",
                                                  "storage.linux-io_uring",
                                                  "changelog.retention-time",
                                                  "changelog.max-size",
                                                  "features.recycle-days",
                                                  "features.recycle-exclude",
                                                  "features.recycle-min-free",
                                                  "cluster.failure-domain",
                                                  "cluster.spare-after",
                                                  "diagnostics.trace-sample",
                                                  "diagnostics.trace-url",
                                                  "diagnostics.trace-format",
                                                  "cluster.hedged-reads",
                                                  "qos.background-share",
                                                  "qos.rules"};
/// Version 1 accepts only "off" for these keys, or cannot run a volume that has them on.
constexpr std::string_view features_of_version_2[] = {
    "cluster.enable-shared-storage", "cluster.nufa",        "features.uss",
    "features.worm-file-level",      "changelog.changelog", "geo-replication.indexing"};
/// Version 2 does not know these keys.
constexpr std::string_view keys_of_version_3[] = {"cluster.brick-restart"};
/// Version 3 does not know these keys.
constexpr std::string_view keys_of_version_4[] = {"cluster.class-interval",
                                                  "cluster.rebalance-equal-ranges",
                                                  "cluster.relay-writes",
                                                  "s3.address",
                                                  "s3.domain",
                                                  "s3.public-buckets",
                                                  "s3.tls-certificate",
                                                  "s3.tls-key",
                                                  "storage.require-encryption"};

bool needs_version_5(const Command& command) {
  if (const auto* reset = std::get_if<ResetOptions>(&command)) return is_user_key(reset->key);
  if (const auto* finish = std::get_if<FinishSnapshot>(&command))
    return !finish->stale_bricks.empty();
  if (const auto* report = std::get_if<FinishSnapshotBricks>(&command)) return report->is_heal;
  if (const auto* change = std::get_if<ChangeGeorep>(&command))
    return change->verb == georep_loss_verb;
  return false;
}

bool needs_version_4(const Command& command) {
  if (const auto* set = std::get_if<SetOptions>(&command))
    return std::ranges::any_of(set->options, [](const auto& setting) {
      return is_key_in(keys_of_version_4, setting.first);
    });
  if (const auto* reset = std::get_if<ResetOptions>(&command))
    return is_key_in(keys_of_version_4, reset->key);
  if (const auto* add = std::get_if<AddBricks>(&command)) return !add->class_name.empty();
  return is_one_of<SwitchS3, AddS3Key, RemoveS3Key, AddProvisioner, RemoveProvisioner,
                   ChangeClasses, SwitchConsole, AddConsoleToken, RemoveConsoleToken, SetMute>(
      command);
}

bool is_setting_of_version_2(const std::pair<std::string, std::string>& setting) {
  return is_key_in(keys_of_version_2, setting.first) ||
         (is_key_in(features_of_version_2, setting.first) &&
          parse_boolean(setting.second).value_or(true));
}

}  // namespace

// A command that is not listed here needs the newest version, so a new command is safe by default.
std::uint32_t required_pool_version(const Command& command) {
  if (needs_version_5(command)) return 5;
  if (needs_version_4(command)) return 4;
  // Earlier versions would store another name in place of one that is not UTF-8.
  if (json_bytes::has_escaped_bytes(encode(command))) return 3;
  if (const auto* set = std::get_if<SetOptions>(&command)) {
    for (const auto& [key, value] : set->options)
      if (is_key_in(keys_of_version_3, key)) return 3;
    return std::ranges::any_of(set->options, is_setting_of_version_2) ? 2 : 1;
  }
  if (const auto* reset = std::get_if<ResetOptions>(&command)) {
    if (is_key_in(keys_of_version_3, reset->key)) return 3;
    return is_key_in(keys_of_version_2, reset->key) ? 2 : 1;
  }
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
