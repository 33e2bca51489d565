// State transitions of volume set, reset, profile and barrier, and of granular-entry-heal.
#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "core/text/text_parts.h"
#include "glusterd/state/apply.h"
#include "volfiles/option_value.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

bool is_on(std::string_view value) { return parse_boolean(value).value_or(false); }

// Rejects options that enable a feature this release lacks: accepting them would have no effect.
Outcome<Void> check_is_served(const OptionSetting& setting) {
  if (setting.key != "config.gfproxyd" || !is_on(setting.value)) return Void{};
  return refuse(fmt::format("{} {} is not supported by this version of glusterd yet", setting.key,
                            setting.value),
                cli_protocol::op_errno::not_supported);
}

Outcome<Void> check_option_version(const ClusterState& state, const OptionSetting& setting) {
  const VolumeOption* option = is_user_key(setting.key) ? nullptr : find_option(setting.key);
  if (option == nullptr || option->op_version <= state.op_version) return Void{};
  return refuse(fmt::format(
      "Option {} needs op-version {}, but the cluster is operating at version {}; raise "
      "cluster.op-version first",
      setting.key, option->op_version, state.op_version));
}

Outcome<Void> check_ganesha(const KeyValues& pool_options, const OptionSetting& setting) {
  const auto pool_has = [&](std::string_view key) {
    const std::string* value = find_value(pool_options, key);
    return value != nullptr && is_on(*value);
  };
  if (!is_on(setting.value)) return Void{};
  if (setting.key == "ganesha.enable" && !pool_has("nfs-ganesha"))
    return refuse(
        "The option nfs-ganesha should be enabled before setting ganesha.enable. Run 'gluster "
        "nfs-ganesha enable' first.");
  if (setting.key == "nfs-ganesha" && !pool_has("cluster.enable-shared-storage"))
    return refuse(
        "The exports of NFS-Ganesha are kept on the shared storage volume. Run 'gluster volume set "
        "all cluster.enable-shared-storage enable' first.");
  return Void{};
}

void set_transport(Volume& volume, const std::string& value) {
  if (value == "tcp") {
    volume.transport = VolumeTransport::tcp;
  } else if (value == "rdma") {
    volume.transport = VolumeTransport::rdma;
  } else {
    volume.transport = VolumeTransport::tcp_rdma;
  }
}

std::string restart_message(const OptionSetting& setting) {
  const VolumeOption* option = find_option(setting.key);
  const bool inserts = option != nullptr && option->type == OptionType::xlator_key;
  if (!inserts || setting.value == "client" || parse_boolean(setting.value) == false) return "";
  return fmt::format(
      "{} translator has been added to the server volume file. Please restart the volume for "
      "enabling the translator",
      setting.key);
}

Outcome<Void> raise_op_version(ClusterState& state, const std::string& value) {
  std::uint32_t wanted = 0;
  if (!parse_whole(value, wanted)) {
    return refuse(
        fmt::format("invalid number format \"{}\" in option \"cluster.op-version\"", value));
  }
  if (wanted > op_version_max) {
    return refuse(
        fmt::format("Required op_version ({}) is not supported. Max supported op version is {}",
                    wanted, op_version_max));
  }
  if (wanted <= state.op_version) {
    return refuse(fmt::format(
        "Required op-version ({}) should not be equal or lower than current cluster op-version "
        "({}).",
        wanted, state.op_version));
  }
  state.op_version = wanted;
  return Void{};
}

Outcome<Void> check_brick_limit(const KeyValues& options, const OptionSetting& setting) {
  if (setting.key != "cluster.max-bricks-per-process") return Void{};
  const std::string* multiplex = find_value(options, "cluster.brick-multiplex");
  if (multiplex == nullptr || !is_on(*multiplex)) {
    return refuse(
        "Brick-multiplexing is not enabled. Please enable brick multiplexing before trying to set "
        "this option.");
  }
  if (setting.value == "1") {
    return refuse(
        "Brick-multiplexing is enabled. Please set this option to a value other than 1 to make "
        "use of the brick-multiplexing feature.");
  }
  return Void{};
}

Outcome<Change> set_cluster_options(ClusterState& state, const SetOptions& command) {
  ClusterState next = state;
  Change change{.cluster_options = true};
  for (const auto& [key, value] : command.options) {
    const VolumeOption* option = find_option(key);
    if (option != nullptr && option->key == "cluster.op-version") {
      TRY_VOID(raise_op_version(next, value));
      change.identity = true;
      continue;
    }
    TRY(OptionSetting setting, or_refuse(validate_cluster_setting(key, value)));
    TRY_VOID(check_brick_limit(next.options, setting));
    TRY_VOID(check_ganesha(next.options, setting));
    set_newest_first(next.options, setting.key, setting.value);
  }
  ++next.options_version;
  state = std::move(next);
  return change;
}

// Rejects, with GlusterFS's texts, the reset of quota options and of protected options.
Outcome<Void> check_may_reset(const VolumeOption& option, bool is_set, bool force) {
  if (option.is_never_reset) {
    return refuse(fmt::format(
        "'gluster volume reset <VOLNAME> {}' is deprecated. Use 'gluster volume {} <VOLNAME> "
        "disable' instead.",
        option.key, option.xlator_option));
  }
  if (is_set && option.reset_needs_force && !force) {
    return refuse(fmt::format("'{}' is protected. To reset use 'force'.", option.key));
  }
  return Void{};
}

std::unexpected<CommandError> unknown_key(std::string_view key) {
  return refuse(fmt::format("Option {} does not exist\n{}", key, suggest_option(key)));
}

constexpr std::string_view reset_done = "reset volume successful";
constexpr std::string_view protected_left =
    "All unprotected fields were reset. To reset the protected fields, use 'force'.";

std::string reset_every_option(VolumeRecord& record, const ResetOptions& command) {
  const bool force = command.force;
  bool has_protected = false;
  for (const std::string& key : std::vector(record.option_order)) {
    const VolumeOption* option = is_user_key(key) ? nullptr : find_option(key);
    const bool is_quota = option != nullptr && option->is_never_reset;
    const bool is_protected = option != nullptr && option->reset_needs_force;
    if (option != nullptr &&
        (option->is_kept_by_reset || (option->guards_data && command.keeps_guards)))
      continue;
    if (is_quota || (is_protected && !force)) {
      has_protected = has_protected || !is_quota || is_on(record.volume.options[key]);
      continue;
    }
    drop_option(record, key);
  }
  return std::string(has_protected && !force ? protected_left : reset_done);
}

Outcome<Change> reset_cluster_options(ClusterState& state, const ResetOptions& command) {
  Change change{.cluster_options = true, .message = std::string(reset_done)};
  if (command.key.empty()) {
    state.options.clear();
  } else {
    const VolumeOption* option = find_option(command.key);
    if (option == nullptr) return unknown_key(command.key);
    if (option->scope != OptionScope::cluster) return refuse("Not a valid option for all volumes");
    std::erase_if(state.options, [&](const auto& pair) { return pair.first == option->key; });
  }
  ++state.options_version;
  return change;
}

}  // namespace

Outcome<Change> apply_command(ClusterState& state, const SetOptions& command) {
  if (command.volume == "all") return set_cluster_options(state, command);
  TRY(VolumeRecord * current, get_mutable(state, command.volume));
  VolumeRecord next = *current;
  Change change{.volumes = {command.volume}};
  for (const auto& [key, value] : command.options) {
    TRY(OptionSetting setting, or_refuse(validate_volume_setting(next.volume, key, value)));
    TRY_VOID(check_option_version(state, setting));
    TRY_VOID(check_is_served(setting));
    TRY_VOID(check_ganesha(state.options, setting));
    if (setting.key == "config.transport") {
      set_transport(next.volume, setting.value);
      continue;
    }
    set_option(next, setting.key, setting.value);
    if (const std::string text = restart_message(setting); !text.empty()) change.message = text;
  }
  if (is_enabled(next.volume, "features.worm") && is_enabled(next.volume, "features.read-only")) {
    return refuse("Commit failed on localhost. Please check log file for details.");
  }
  TRY_VOID(check_georep_options(*current, next));
  finish_change(next);
  *current = std::move(next);
  return change;
}

Outcome<Change> apply_command(ClusterState& state, const ResetOptions& command) {
  if (command.volume == "all") return reset_cluster_options(state, command);
  TRY(VolumeRecord * record, get_mutable(state, command.volume));
  const VolumeRecord before = *record;
  Change change{.volumes = {command.volume}, .message = std::string(reset_done)};
  if (command.key.empty()) {
    change.message = reset_every_option(*record, command);
  } else if (is_user_key(command.key) && record->volume.options.contains(command.key)) {
    drop_option(*record, command.key);
  } else {
    const VolumeOption* option = is_user_key(command.key) ? nullptr : find_option(command.key);
    if (option == nullptr) return unknown_key(command.key);
    const std::string key(option->key);
    TRY_VOID(check_may_reset(*option, record->volume.options.contains(key), command.force));
    drop_option(*record, key);
  }
  if (Outcome<Void> fits = check_georep_options(before, *record); !fits) {
    *record = before;
    return std::unexpected(std::move(fits).error());
  }
  finish_change(*record);
  return change;
}

Outcome<Change> apply_command(ClusterState& state, const ProfileVolume& command) {
  TRY(VolumeRecord * record, get_mutable(state, command.volume));
  const Volume& volume = record->volume;
  const bool is_running = is_enabled(volume, "diagnostics.latency-measurement") &&
                          is_enabled(volume, "diagnostics.count-fop-hits");
  if (command.start && is_running) {
    return refuse(fmt::format("Profile on Volume {} is already started", volume.name));
  }
  if (!command.start && !is_running) {
    return refuse(fmt::format("Profile on Volume {} is not started", volume.name));
  }
  for (const std::string key : {"diagnostics.latency-measurement", "diagnostics.count-fop-hits"}) {
    if (command.start) {
      set_option(*record, key, "on");
    } else {
      drop_option(*record, key);
    }
  }
  ++record->volume.version;
  return Change{.volumes = {volume.name}};
}

Outcome<Change> apply_command(ClusterState& state, const SwitchGranularHeal& command) {
  TRY(VolumeRecord * record, get_mutable(state, command.volume));
  set_option(*record, "cluster.granular-entry-heal", command.is_on ? "enable" : "disable");
  finish_change(*record);
  return Change{.volumes = {command.volume}};
}

Outcome<Change> apply_command(ClusterState& state, const BarrierVolume& command) {
  TRY(VolumeRecord * record, get_mutable(state, command.volume));
  if (record->volume.status != VolumeStatus::started) {
    return refuse(fmt::format("Volume {} is not started", command.volume));
  }
  const std::optional<bool> wanted = parse_boolean(command.value);
  const bool is_set = is_enabled(record->volume, "features.barrier");
  if (!wanted || *wanted == is_set) return refuse("Failed to reconfigure barrier.");
  set_option(*record, "features.barrier", *wanted ? "enable" : "disable");
  ++record->volume.version;
  return Change{.volumes = {command.volume}};
}

}  // namespace ashlar::glusterd
