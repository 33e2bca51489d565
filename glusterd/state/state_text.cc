// The JSON form of commands and of the configuration. The macros below turn member names into field
// names, which journals store and peers exchange: a rename of such a member changes the format.
#include "glusterd/state/state_text.h"

#include <algorithm>
#include <set>
#include <type_traits>

#include "glusterd/state/json_text.h"
#include "glusterd/state/size/state_size.h"
#include "protocol/json/bytes.h"

namespace ashlar {

NLOHMANN_JSON_SERIALIZE_ENUM(VolumeType, {{VolumeType::distribute, "distribute"},
                                          {VolumeType::replicate, "replicate"},
                                          {VolumeType::disperse, "disperse"}})
NLOHMANN_JSON_SERIALIZE_ENUM(VolumeStatus, {{VolumeStatus::created, "created"},
                                            {VolumeStatus::started, "started"},
                                            {VolumeStatus::stopped, "stopped"}})
NLOHMANN_JSON_SERIALIZE_ENUM(XattrForm,
                             {{XattrForm::trusted, "trusted"}, {XattrForm::user, "user"}})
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
                                                leaf_prefix, class_policy, xattr_form)

namespace s3 {
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(AccessKey, name, id, secret, uid, gid, groups,
                                                may_create_buckets, is_read_only)
}  // namespace s3

namespace glusterd {

template <class T>
static void to_json(nlohmann::json& json, const Shared<T>& shared) {
  json = *shared;
}
template <class T>
static void from_json(const nlohmann::json& json, Shared<T>& shared) {
  shared = json.get<T>();
}

// Gives a command its fields, and the name under which journals store it.
#define ASHLAR_COMMAND(Type, name, ...)                              \
  NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Type, __VA_ARGS__) \
  static constexpr std::string_view stored_name(std::type_identity<Type>) { return name; }

ASHLAR_COMMAND(CreateVolume, "create-volume", volume, node_names, force)
ASHLAR_COMMAND(StartVolume, "start-volume", volume, force)
ASHLAR_COMMAND(StopVolume, "stop-volume", volume, force)
ASHLAR_COMMAND(DeleteVolume, "delete-volume", volume, nodes)
ASHLAR_COMMAND(AddBricks, "add-bricks", volume, bricks, replica, arbiter, node_names, force,
               class_name, geometry)
ASHLAR_COMMAND(RemoveBricks, "remove-bricks", volume, bricks, replica, partners)
ASHLAR_COMMAND(Decommission, "decommission", volume, bricks, is_on)
ASHLAR_COMMAND(RenameHost, "rename-host", node, from, to, path)
ASHLAR_COMMAND(ReplaceBrick, "replace-brick", volume, source, target, node_names, partners)
ASHLAR_COMMAND(RemoveThinArbiter, "remove-thin-arbiter", volume)
ASHLAR_COMMAND(DeleteSnapshot, "delete-snapshot", volume, name)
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

static void to_json(nlohmann::json& json, const SnapshotCatalog& catalog) {
  json = {{"list", catalog.list}, {"schedules", catalog.schedules}};
}

/// Returns the position of `list` among `distinct`, to which it is added if it is new.
template <class List>
static std::size_t position_among(std::vector<List>& distinct, const List& list) {
  const auto found = std::find(distinct.rbegin(), distinct.rend(), list);
  if (found != distinct.rend()) return static_cast<std::size_t>(distinct.rend() - found) - 1;
  distinct.push_back(list);
  return distinct.size() - 1;
}

/// The form of a large catalog, which has each distinct list of bricks and of limits once. Its
/// `list` is not an array, so that an earlier release rejects it instead of misreading it.
static nlohmann::json with_shared_lists(const SnapshotCatalog& catalog) {
  std::vector<std::vector<Brick>> bricks;
  std::vector<QuotaLimits> limits;
  nlohmann::json records = nlohmann::json::array();
  for (Snapshot record : catalog.list) {
    const std::size_t its_bricks = position_among(bricks, std::exchange(record.origin.bricks, {}));
    const std::size_t its_limits = position_among(limits, record.quota_limits);
    record.quota_limits = QuotaLimits();
    records.push_back({{"record", record}, {"bricks", its_bricks}, {"limits", its_limits}});
  }
  return {{"list", {{"records", std::move(records)}, {"bricks", bricks}, {"limits", limits}}},
          {"schedules", catalog.schedules}};
}

static void from_json(const nlohmann::json& json, SnapshotCatalog& catalog) {
  catalog = {.list = {}, .schedules = json.value("schedules", decltype(catalog.schedules){})};
  const auto list = json.find("list");
  if (list == json.end()) return;
  if (!list->is_object()) {
    list->get_to(catalog.list);
    return;
  }
  const auto bricks = list->at("bricks").get<std::vector<std::vector<Brick>>>();
  const auto limits = list->at("limits").get<std::vector<QuotaLimits>>();
  for (const nlohmann::json& one : list->at("records")) {
    auto record = one.at("record").get<Snapshot>();
    record.origin.bricks = bricks.at(one.at("bricks").get<std::size_t>());
    record.quota_limits = limits.at(one.at("limits").get<std::size_t>());
    catalog.list.emplace_back(std::move(record));
  }
}

ASHLAR_COMMAND(BeginSnapshot, "begin-snapshot", snapshot)
ASHLAR_COMMAND(FinishSnapshot, "finish-snapshot", id, expired, stale_bricks)
ASHLAR_COMMAND(FinishClone, "finish-clone", id, username, password, options, quota_limits)
ASHLAR_COMMAND(EndCapture, "end-capture", id)
ASHLAR_COMMAND(DropSnapshot, "drop-snapshot", id)
ASHLAR_COMMAND(ActivateSnapshot, "activate-snapshot", name, is_on)
ASHLAR_COMMAND(RestoreSnapshot, "restore-snapshot", name, volume_id, refills_bricks)
ASHLAR_COMMAND(FinishSnapshotBricks, "finish-snapshot-bricks", id, bricks, is_heal)
ASHLAR_COMMAND(ConfigureSnapshots, "configure-snapshots", volume, settings)
ASHLAR_COMMAND(ScheduleSnapshots, "schedule-snapshots", volume, schedule)
ASHLAR_COMMAND(SetOptions, "set-options", volume, options)
ASHLAR_COMMAND(ResetOptions, "reset-options", volume, key, force, keeps_guards)
ASHLAR_COMMAND(ProfileVolume, "profile-volume", volume, start)
ASHLAR_COMMAND(SwitchGranularHeal, "switch-granular-heal", volume, is_on)
ASHLAR_COMMAND(SetBitrot, "set-bitrot", volume, verb, value)
ASHLAR_COMMAND(SetQosRule, "set-qos-rule", volume, words, is_removal)
ASHLAR_COMMAND(ChangeClasses, "change-classes", volume, verb, class_name, words, path, directory)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(GeorepSession, secondary, state, config,
                                                checkpoint_s)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Georep, sessions, generations, acceptance,
                                                last_loss)
ASHLAR_COMMAND(ChangeGeorep, "change-georep", volume, verb, secondary, key, value, token, force)
ASHLAR_COMMAND(BarrierVolume, "barrier-volume", volume, value)
ASHLAR_COMMAND(SwitchQuota, "switch-quota", volume, is_on)
ASHLAR_COMMAND(SetQuotaLimits, "set-quota-limits", volume, quota_version, limits, is_import)
ASHLAR_COMMAND(ResetUuid, "reset-uuid", uuid)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(NodeSettings, rack, zone, is_in_maintenance,
                                                catch_ups)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Webhook, url, token, secret)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(S3Gateway, port, keys)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Provisioner, name, directory, token)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ConsoleToken, name, digest, is_operator)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ConsoleSettings, port, tokens)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Mute, code, volume, until_s)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Grant, name, key, is_read_only, created_s,
                                                expires_s, squashes_root)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(AccessSettings, authority_certificate,
                                                authority_key, mode, grants, revision)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(PoolSettings, nodes, spares, webhooks,
                                                event_options, s3_gateways, provisioners, console,
                                                mutes, access)
ASHLAR_COMMAND(CreateAuthority, "create-authority", certificate, key)
ASHLAR_COMMAND(SetAccessMode, "set-access-mode", from, to)
ASHLAR_COMMAND(AddGrant, "add-grant", volume, grant)
ASHLAR_COMMAND(RemoveGrant, "remove-grant", volume, name, id)
ASHLAR_COMMAND(SwitchConsole, "switch-console", port, first_tokens)
ASHLAR_COMMAND(AddConsoleToken, "add-console-token", token)
ASHLAR_COMMAND(RemoveConsoleToken, "remove-console-token", name)
ASHLAR_COMMAND(SetMute, "set-mute", mute, now_s)
ASHLAR_COMMAND(SwitchS3, "switch-s3", volume, is_on, port)
ASHLAR_COMMAND(AddS3Key, "add-s3-key", volume, key)
ASHLAR_COMMAND(RemoveS3Key, "remove-s3-key", volume, name)
ASHLAR_COMMAND(AddProvisioner, "add-provisioner", volume, provisioner)
ASHLAR_COMMAND(RemoveProvisioner, "remove-provisioner", volume, name)
ASHLAR_COMMAND(LabelNode, "label-node", node, labels)
ASHLAR_COMMAND(SetMaintenance, "set-maintenance", node, is_on)
ASHLAR_COMMAND(ForgetNode, "forget-node", node)
ASHLAR_COMMAND(AddSpare, "add-spare", volume, brick, node_names)
ASHLAR_COMMAND(RemoveSpare, "remove-spare", volume, brick)
ASHLAR_COMMAND(UseSpare, "use-spare", replace, volume_version, catch_ups)
ASHLAR_COMMAND(CatchUp, "catch-up", node)
ASHLAR_COMMAND(ChangeWebhook, "change-webhook", action, webhook, sets_token, sets_secret)
ASHLAR_COMMAND(SetEventOption, "set-event-option", name, value)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(VolumeRecord, volume, option_order, brick_extras,
                                                quota_limits, has_quota_limits, georep)

#undef ASHLAR_COMMAND

namespace {

using Json = nlohmann::json;

template <std::size_t index = 0>
Result<Command> decode_as(std::string_view name, const Json& fields) {
  if constexpr (index == std::variant_size_v<Command>) {
    return fail(Errno::opnotsupp, "glusterd",
                fmt::format("this release does not know the command \"{}\"; upgrade this node to "
                            "the release of the other nodes",
                            name));
  } else {
    using Type = std::variant_alternative_t<index, Command>;
    if (name != stored_name(std::type_identity<Type>())) return decode_as<index + 1>(name, fields);
    TRY(auto command, value_of_json<Type>(fields, name));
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
  const auto with_name = []<class Type>(const Type& one) -> Json {
    return {{"command", stored_name(std::type_identity<Type>())}, {"fields", one}};
  };
  return json_bytes::encode(std::visit(with_name, command));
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
std::string encode(const Snapshot& snapshot) { return text_of_value(snapshot); }
Result<Snapshot> decode_snapshot(std::string_view text, std::string_view file) {
  return value_of_text<Snapshot>(text, file);
}

std::string encode(const PoolSettings& settings) { return text_of_value(settings); }
Result<PoolSettings> decode_settings(std::string_view text, std::string_view source) {
  return value_of_text<PoolSettings>(text, source);
}

std::string encode(const ClusterState& state) {
  const bool shares_lists = has_large_catalog(state);
  Json json = Common{.op_version = state.op_version,
                     .volumes = state.volumes,
                     .options = state.options,
                     .options_version = state.options_version,
                     .snapshots = state.snapshots,
                     .deleted_snapshots = state.deleted_snapshots,
                     .snapshot_catalog = shares_lists ? SnapshotCatalog{} : state.snapshot_catalog,
                     .settings = state.settings};
  if (shares_lists) json["snapshot_catalog"] = with_shared_lists(state.snapshot_catalog);
  return json_bytes::encode(json);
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
