// The JSON form of commands and of the configuration. The macros below turn member names into field
// names, which journals store and peers exchange: a rename of such a member changes the format.
#include "glusterd/state/state_text.h"

#include <array>
#include <set>

#include "glusterd/state/json_text.h"
#include "protocol/json/bytes.h"

namespace ashlar {

NLOHMANN_JSON_SERIALIZE_ENUM(VolumeType, {{VolumeType::distribute, "distribute"},
                                          {VolumeType::replicate, "replicate"},
                                          {VolumeType::disperse, "disperse"}})
NLOHMANN_JSON_SERIALIZE_ENUM(VolumeStatus, {{VolumeStatus::created, "created"},
                                            {VolumeStatus::started, "started"},
                                            {VolumeStatus::stopped, "stopped"}})
NLOHMANN_JSON_SERIALIZE_ENUM(VolumeTransport, {{VolumeTransport::tcp, "tcp"},
                                               {VolumeTransport::rdma, "rdma"},
                                               {VolumeTransport::tcp_rdma, "tcp,rdma"}})
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(GeorepTarget, host, volume, id)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(GeorepAcceptance, names, id, is_forced)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Geometry, type, replica, arbiter, disperse,
                                                redundancy)
static void to_json(nlohmann::json& json, const std::optional<Geometry>& geometry) {
  json = geometry ? nlohmann::json(*geometry) : nlohmann::json();
}
static void from_json(const nlohmann::json& json, std::optional<Geometry>& geometry) {
  geometry = json.is_null() ? std::nullopt : std::optional(json.get<Geometry>());
}
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Brick, host, path, node, id, real_path, mount_dir,
                                                fsid, is_decommissioned, storage_class, geometry)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Volume, name, id, type, replica, arbiter, disperse,
                                                redundancy, stripe, bricks, thin_arbiters, options,
                                                username, password, transport, status, version,
                                                op_version, client_op_version, quota_version,
                                                snapshot, parent, restored_from, snapshots_max,
                                                leaf_prefix, class_policy)

namespace s3 {
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(AccessKey, name, id, secret, uid, gid, groups,
                                                may_create_buckets, is_read_only)
}  // namespace s3

namespace glusterd {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(CreateVolume, volume, node_names, force)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(StartVolume, volume, force)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(StopVolume, volume, force)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(DeleteVolume, volume, nodes)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(AddBricks, volume, bricks, replica, arbiter,
                                                node_names, force, class_name, geometry)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(RemoveBricks, volume, bricks, replica)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Decommission, volume, bricks, is_on)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ReplaceBrick, volume, source, target, node_names)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(RemoveThinArbiter, volume)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(DeleteSnapshot, volume, name)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(QuotaLimit, account, is_objects, hard, soft_percent,
                                                name)
NLOHMANN_JSON_SERIALIZE_ENUM(SnapshotPhase, {{SnapshotPhase::complete, "complete"},
                                             {SnapshotPhase::capturing, "capturing"},
                                             {SnapshotPhase::restoring, "restoring"},
                                             {SnapshotPhase::deleting, "deleting"}})
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Snapshot, name, id, description, created_s, origin,
                                                is_sharded, is_scheduled, is_activated, phase,
                                                coordinator, clone_of, pending_bricks,
                                                id_before_restore, id_after_restore, missing_bricks,
                                                new_bricks, has_options, options, quota_limits,
                                                stale_bricks)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(SnapshotSchedule, interval_s, keep, last_run_s)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(SnapshotCatalog, list, schedules)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(BeginSnapshot, snapshot)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(FinishSnapshot, id, expired, stale_bricks)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(FinishClone, id, username, password, options,
                                                quota_limits)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(EndCapture, id)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(DropSnapshot, id)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ActivateSnapshot, name, is_on)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(RestoreSnapshot, name, volume_id, refills_bricks)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(FinishSnapshotBricks, id, bricks, is_heal)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ConfigureSnapshots, volume, settings)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ScheduleSnapshots, volume, schedule)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(SetOptions, volume, options)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ResetOptions, volume, key, force)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ProfileVolume, volume, start)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(SwitchGranularHeal, volume, is_on)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(SetBitrot, volume, verb, value)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(SetQosRule, volume, words, is_removal)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ChangeClasses, volume, verb, class_name, words,
                                                path, directory)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(GeorepSession, secondary, state, config,
                                                checkpoint_s)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Georep, sessions, generations, acceptance,
                                                last_loss)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ChangeGeorep, volume, verb, secondary, key, value,
                                                token, force)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(BarrierVolume, volume, value)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(SwitchQuota, volume, is_on)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(SetQuotaLimits, volume, quota_version, limits,
                                                is_import)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ResetUuid, uuid)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(NodeSettings, rack, zone, is_in_maintenance,
                                                catch_ups)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Webhook, url, token, secret)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(S3Gateway, port, keys)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Provisioner, name, directory, token)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ConsoleToken, name, digest, is_operator)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ConsoleSettings, port, tokens)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Mute, code, volume, until_s)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(PoolSettings, nodes, spares, webhooks,
                                                event_options, s3_gateways, provisioners, console,
                                                mutes)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(SwitchConsole, port, first_tokens)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(AddConsoleToken, token)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(RemoveConsoleToken, name)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(SetMute, mute, now_s)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(SwitchS3, volume, is_on, port)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(AddS3Key, volume, key)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(RemoveS3Key, volume, name)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(AddProvisioner, volume, provisioner)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(RemoveProvisioner, volume, name)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(LabelNode, node, labels)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(SetMaintenance, node, is_on)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ForgetNode, node)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(AddSpare, volume, brick, node_names)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(RemoveSpare, volume, brick)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(UseSpare, replace, volume_version, catch_ups)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(CatchUp, node)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ChangeWebhook, action, webhook, sets_token,
                                                sets_secret)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(SetEventOption, name, value)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(VolumeRecord, volume, option_order, brick_extras,
                                                quota_limits, has_quota_limits, georep)

namespace {

using Json = nlohmann::json;

// The names under which journals store commands, in the order of Command's alternatives.
constexpr std::array<std::string_view, std::variant_size_v<Command>> command_names = {
    "create-volume",
    "start-volume",
    "stop-volume",
    "delete-volume",
    "add-bricks",
    "remove-bricks",
    "decommission",
    "replace-brick",
    "remove-thin-arbiter",
    "delete-snapshot",
    "begin-snapshot",
    "finish-snapshot",
    "finish-clone",
    "end-capture",
    "drop-snapshot",
    "activate-snapshot",
    "restore-snapshot",
    "finish-snapshot-bricks",
    "configure-snapshots",
    "schedule-snapshots",
    "set-options",
    "reset-options",
    "profile-volume",
    "switch-granular-heal",
    "barrier-volume",
    "reset-uuid",
    "set-bitrot",
    "change-georep",
    "switch-quota",
    "set-quota-limits",
    "label-node",
    "set-maintenance",
    "forget-node",
    "add-spare",
    "remove-spare",
    "use-spare",
    "catch-up",
    "change-webhook",
    "set-event-option",
    "set-qos-rule",
    "switch-s3",
    "add-s3-key",
    "remove-s3-key",
    "add-provisioner",
    "remove-provisioner",
    "change-classes",
    "switch-console",
    "add-console-token",
    "remove-console-token",
    "set-mute"};
static_assert(!command_names.back().empty(), "each command has a name");

template <std::size_t index = 0>
Result<Command> decode_as(std::string_view name, const Json& fields) {
  if constexpr (index == std::variant_size_v<Command>) {
    return fail(Errno::opnotsupp, "glusterd",
                fmt::format("this release does not know the command \"{}\"; upgrade this node to "
                            "the release of the other nodes",
                            name));
  } else {
    if (name != command_names[index]) return decode_as<index + 1>(name, fields);
    TRY(auto command, value_of_json<std::variant_alternative_t<index, Command>>(fields, name));
    return Command(std::move(command));
  }
}

/// The replicated part of ClusterState.
struct Common {
  std::uint32_t op_version = op_version_max;
  std::map<std::string, VolumeRecord> volumes;
  KeyValues options;
  std::uint64_t options_version = 0;
  std::map<std::string, std::uint32_t> snapshots;
  std::set<std::string> deleted_snapshots;
  SnapshotCatalog snapshot_catalog;
  PoolSettings settings;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Common, op_version, volumes, options,
                                                options_version, snapshots, deleted_snapshots,
                                                snapshot_catalog, settings)

}  // namespace

std::string encode(const Command& command) {
  const Json fields = std::visit([](const auto& one) { return Json(one); }, command);
  return json_bytes::encode({{"command", command_names[command.index()]}, {"fields", fields}});
}

Result<Command> decode_command(std::string_view text) {
  const Json json = cli_protocol::parse_json(text);
  if (!json.is_object() || !json.contains("fields") || !json.value("command", Json()).is_string())
    return fail(Errno::inval, "glusterd", "not a command");
  return decode_as(json["command"].get<std::string>(), json["fields"]);
}

std::string encode(const Georep& georep) { return text_of_value(georep); }
Result<Georep> decode_georep(std::string_view text) {
  return value_of_text<Georep>(text, "geo-replication");
}
std::string encode(const Brick& brick) { return text_of_value(brick); }
Result<Brick> decode_brick(std::string_view text) { return value_of_text<Brick>(text, "brick"); }
std::string encode(const Volume& volume) { return text_of_value(volume); }
Result<Volume> decode_volume(std::string_view text) {
  return value_of_text<Volume>(text, "volume");
}

std::string encode(const SnapshotCatalog& catalog) { return text_of_value(catalog); }
Result<SnapshotCatalog> decode_snapshot_catalog(std::string_view text, std::string_view file) {
  return value_of_text<SnapshotCatalog>(text, file);
}

std::string encode(const PoolSettings& settings) { return text_of_value(settings); }
Result<PoolSettings> decode_settings(std::string_view text, std::string_view source) {
  return value_of_text<PoolSettings>(text, source);
}

std::string encode(const ClusterState& state) {
  return text_of_value(Common{.op_version = state.op_version,
                              .volumes = state.volumes,
                              .options = state.options,
                              .options_version = state.options_version,
                              .snapshots = state.snapshots,
                              .deleted_snapshots = state.deleted_snapshots,
                              .snapshot_catalog = state.snapshot_catalog,
                              .settings = state.settings});
}

Result<Void> decode(std::string_view text, ClusterState& state) {
  TRY(Common common, value_of_text<Common>(text, "configuration"));
  state.op_version = common.op_version;
  state.volumes = std::move(common.volumes);
  state.options = std::move(common.options);
  state.options_version = common.options_version;
  state.snapshots = std::move(common.snapshots);
  state.deleted_snapshots = std::move(common.deleted_snapshots);
  state.snapshot_catalog = std::move(common.snapshot_catalog);
  state.settings = std::move(common.settings);
  return Void{};
}

std::vector<std::string> differing_volumes(const ClusterState& a, const ClusterState& b) {
  std::set<std::string> differing;
  for (const auto& [state, other] : {std::pair(&a, &b), std::pair(&b, &a)}) {
    for (const auto& [name, record] : state->volumes) {
      const VolumeRecord* same = other->find(name);
      if (same == nullptr || *same != record) differing.insert(name);
    }
  }
  return {differing.begin(), differing.end()};
}

}  // namespace glusterd
}  // namespace ashlar
