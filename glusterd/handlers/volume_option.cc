// Handlers of volume set, volume reset, volume set help and nfs-ganesha, and of option groups.
#include "glusterd/handlers/volume_option.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstring>
#include <optional>

#include "glusterd/commands/checks/encryption.h"
#include "glusterd/commands/checks/existing_files.h"
#include "glusterd/commands/checks/option_rules.h"
#include "glusterd/commands/checks/taken_names.h"
#include "glusterd/credentials/nfs_clients.h"
#include "glusterd/handlers/handlers.h"
#include "glusterd/handlers/shared_storage.h"
#include "glusterd/services/brick_directory.h"
#include "glusterd/spares/safety.h"
#include "glusterd/state/json_text.h"
#include "glusterd/store/file_ops.h"
#include "volfiles/option_input.h"
#include "volfiles/option_support.h"
#include "volfiles/option_value.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

// --- set, reset --------------------------------------------------------------------------------

bool is_forced(const SetOptions&) { return false; }
bool is_forced(const ResetOptions& command) { return command.force; }

/// Refuses to disable sharding while shards exist: clients would see only a file's first shard.
Outcome<Void> check_shards(Services& services, const Volume& before, const Volume& after) {
  constexpr const char* key = "features.shard";
  if (!is_enabled(before, key) || is_enabled(after, key)) return Void{};
  for (const Pool::Node& node : services.pool.others())
    if (!node.is_connected && std::ranges::contains(before.bricks, node.contact.uuid, &Brick::node))
      return refuse(
          fmt::format("Volume {} may have files in shards on {}, which is not connected. Start "
                      "that node first.",
                      before.name, node.name()));
  TRY(const std::vector<Json> others,
      services.bricks.run_on_peers(brick_action::has_shards, before, before.bricks));
  const bool is_used =
      offload([&] { return has_shards(services.bricks.local_bricks(before)); }) ||
      std::ranges::any_of(others, [](const Json& node) { return flag_in(node, "has_shards"); });
  if (!is_used) return Void{};
  return refuse(
      fmt::format("Volume {0} has files in shards, or a brick that cannot be read: without {1} "
                  "such files would look cut off after the first shard. First move these files to "
                  "another volume, through a mount. 'gluster volume reset {0} {1} force' switches "
                  "it off all the same, and writing to such a file then damages it.",
                  before.name, key));
}

/// Only the first shard or piece of a file knows that the file is committed.
Outcome<Void> check_retention_covers_files(const Volume& before, const Volume& after) {
  const auto is_partial = [](const Volume& volume) {
    return is_enabled(volume, "features.worm-file-level") &&
           (is_enabled(volume, "features.shard") || volume.stripe > 1);
  };
  if (is_partial(before) || !is_partial(after)) return Void{};
  return refuse(
      "features.worm-file-level cannot protect the files of a sharded or striped volume; use a "
      "volume without features.shard and stripes for these files");
}

/// Commits a change of options, for one volume or for "all", and runs the hooks of `event` around
/// it.
template <class Command>
Outcome<Change> change_options(Services& services, const Command& command, const char* event,
                               std::vector<std::string> hook_arguments) {
  TRY(const ClusterState next, services.cluster.preview(command));
  const ClusterState& state = services.cluster.state();
  if (const VolumeRecord* record = state.find(command.volume)) {
    const Volume before = record->volume, after = next.find(command.volume)->volume;
    TRY_VOID(services.graph_check.check_change(before, after));
    TRY_VOID(check_spare_after(services, before, after));
    if (is_enabled(after, "features.quota") && is_enabled(before, "storage.gfid2path") &&
        !is_enabled(after, "storage.gfid2path"))
      return refuse(
          "quota needs storage.gfid2path to find a file's directory; disable quota first");
    TRY_VOID(check_taken_names(services, before, after));
    TRY_VOID(check_retention_covers_files(before, after));
    TRY(const std::vector<std::string> for_export, nfs_export_arguments(state, before, after));
    hook_arguments.append_range(for_export);
    TRY_VOID(check_encryption_option(services, before, after));
    if (!is_forced(command)) {
      TRY_VOID(check_shards(services, before, after));
      TRY_VOID(check_files_stay_visible(services.bricks, before, after));
    }
  }
  services.hooks.before(event, hook_arguments);
  TRY(Change change, services.cluster.commit(command));
  services.hooks.after(event, hook_arguments);
  return change;
}

/// Takes cluster.granular-entry-heal out of the command if the volume has never been started. Such
/// a volume has no pending heals, so the option needs no check by `volume heal`.
std::optional<SwitchGranularHeal> take_granular_heal(const ClusterState& state,
                                                     SetOptions& command) {
  const VolumeRecord* record = state.find(command.volume);
  if (record == nullptr || record->volume.status != VolumeStatus::created ||
      !has_type(record->volume, VolumeType::replicate))
    return std::nullopt;
  std::optional<SwitchGranularHeal> taken;
  std::erase_if(command.options, [&](const auto& pair) {
    const std::optional<bool> is_on = parse_boolean(pair.second);
    if (!is_on || find_option(pair.first) != find_option("cluster.granular-entry-heal"))
      return false;
    taken = SwitchGranularHeal{.volume = command.volume, .is_on = *is_on};
    return true;
  });
  return taken;
}

Json notes_on(const ClusterState& state, const SetOptions& command) {
  const VolumeRecord* record = state.find(command.volume);
  Json notes = Json::array();
  for (const auto& [key, value] : command.options) {
    const VolumeOption* option = is_user_key(key) ? nullptr : find_option(key);
    if (option == nullptr) continue;
    std::string note = option_note(*option, record == nullptr ? nullptr : &record->volume);
    if (!note.empty()) notes.push_back(std::move(note));
  }
  return notes;
}

Outcome<Json> set_option(Services& services, const Fields& fields) {
  TRY(const std::string volume, fields.text("volname"));
  TRY(const KeyValues typed, fields.pairs("options"));
  return set_options(services, volume, typed);
}

/// The script hooks/ganesha adds and removes the exports on each node.
Outcome<Json> switch_ganesha(Services& services, const Fields& fields) {
  TRY(const bool enable, fields.boolean("enable"));
  const KeyValues setting = {{"nfs-ganesha", enable ? "enable" : "disable"}};
  TRY_VOID(services.cluster.preview(SetOptions{.volume = "all", .options = setting}));
  std::vector<std::string> exported;
  for (const auto& [name, record] : services.cluster.state().volumes)
    if (!enable && is_enabled(record.volume, "ganesha.enable")) exported.push_back(name);
  for (const std::string& name : exported)
    TRY_VOID(set_options(services, name, {{"ganesha.enable", "off"}}));
  return set_options(services, "all", setting);
}

/// `quota enable` turns this option on, so that is its default for as long as quota is enabled.
Outcome<Void> restore_quota_statfs(Services& services, const ResetOptions& command) {
  constexpr const char* key = "features.quota-deem-statfs";
  const VolumeRecord* record = services.cluster.state().find(command.volume);
  const bool was_reset = command.key.empty() || find_option(command.key) == find_option(key);
  if (record != nullptr && was_reset && is_enabled(record->volume, "features.quota"))
    TRY_VOID(
        services.cluster.commit(SetOptions{.volume = command.volume, .options = {{key, "on"}}}));
  return Void{};
}

Json notes_on_kept_options(const VolumeRecord& record) {
  std::vector<std::string> kept;
  for (const auto& [key, value] : record.volume.options)
    if (const VolumeOption* option = is_user_key(key) ? nullptr : find_option(key);
        option != nullptr && option->guards_data && !is_default(*option, value))
      kept.push_back(key);
  if (kept.empty()) return Json::array();
  return Json::array(
      {fmt::format("These options control access or protect files, and have kept their values: {}. "
                   "To reset one, run 'gluster volume reset {} OPTION'.",
                   fmt::join(kept, ", "), record.volume.name)});
}

Outcome<Json> reset_option(Services& services, const Fields& fields) {
  ResetOptions command;
  TRY(command.volume, fields.text("volname"));
  TRY(command.key, fields.text("key"));
  TRY(command.force, fields.boolean("force"));
  command.keeps_guards = command.key.empty() && command.volume != "all";
  const std::vector<std::string> arguments = {
      "--volname=" + command.volume, "--version=1", "--volume-op=reset",
      "--gd-workdir=" + services.settings.working_directory};
  TRY(Change change, change_options(services, command, "reset", arguments));
  TRY_VOID(restore_quota_statfs(services, command));
  Json reply = {{"message", std::move(change.message)}};
  if (const VolumeOption* option = find_option(command.key);
      command.volume != "all" && option != nullptr &&
      (option->key == "auth.allow" || option->key == "server.allow-insecure"))
    TRY_VOID(store_access_options(services, command.volume));
  if (const VolumeRecord* record = services.cluster.state().find(command.volume);
      record != nullptr && command.keeps_guards)
    if (Json notes = notes_on_kept_options(*record); !notes.empty())
      reply["notes"] = std::move(notes);
  return reply;
}

Outcome<Json> set_help(Services&, const Fields&) {
  Json options = Json::array();
  for (const VolumeOption& option : volume_options()) {
    if (!option.is_in_help) continue;
    Json one = {{"name", option.key}, {"default", nullptr}, {"description", option.help}};
    if (option.default_value) one["default"] = *option.default_value;
    options.push_back(std::move(one));
  }
  return Json{{"options", std::move(options)}};
}

// --- Groups -------------------------------------------------------------------------------------

std::unexpected<CommandError> bad_group(const std::string& path) {
  return refuse(fmt::format("'{}' file format not valid.", path));
}

// The operator's file, else the one that came with this release.
Result<std::string> read_group(const Settings& settings, const std::string& name,
                               const std::string& path) {
  Result<std::string> text = read_file(path);
  if (text || text.error() != Errno::noent) return text;
  Result<std::string> shipped = read_file(settings.groups_directory + "/" + name);
  return shipped ? shipped : text;
}

Outcome<Json> option_group(Services& services, const Fields& fields) {
  TRY(const std::string group, fields.text("group"));
  const std::string path = services.settings.working_directory + "/groups/" + group;
  if (group.find('/') != std::string::npos) return bad_group(path);
  const Result<std::string> text =
      offload([&] { return read_group(services.settings, group, path); });
  if (!text) {
    return refuse(fmt::format("Unable to open file '{}'. Error: {}", path,
                              std::strerror(static_cast<int>(text.error().code))));
  }
  TRY(const std::vector<OptionSetting> pairs, or_refuse(parse_option_group(*text, path)));
  Json options = Json::array();
  for (const auto& [key, value] : pairs) options.push_back({{"key", key}, {"value", value}});
  return Json{{"options", std::move(options)}};
}

}  // namespace

Outcome<Json> set_options(Services& services, const std::string& volume, const KeyValues& typed) {
  SetOptions command{.volume = volume, .options = {}};
  std::vector<std::string> arguments = {"--volname=" + command.volume, "-o"};
  for (const auto& [key, value] : typed) {
    TRY(OptionSetting setting, admit_setting(key, value));
    // NFS-Ganesha caches attributes until the bricks tell it of a change.
    if (find_option(setting.key) == find_option("ganesha.enable") &&
        parse_boolean(setting.value) == true)
      command.options.emplace_back("features.cache-invalidation", "on");
    arguments.push_back(fmt::format("{}={}", setting.key, setting.value));
    command.options.emplace_back(std::move(setting.key), std::move(setting.value));
  }
  arguments.push_back("--gd-workdir=" + services.settings.working_directory);
  const auto granular_heal = take_granular_heal(services.cluster.state(), command);
  TRY_VOID(apply_shared_storage(services, command));
  TRY(Change change, change_options(services, command, "set", arguments));
  if (granular_heal) TRY_VOID(services.cluster.commit(*granular_heal));
  Json data = Json::object();
  if (!change.message.empty()) data["message"] = std::move(change.message);
  if (Json notes = notes_on(services.cluster.state(), command); !notes.empty())
    data["notes"] = std::move(notes);
  return data;
}

Outcome<Void> store_access_options(Services& services, const std::string& volume) {
  TRY(const VolumeRecord* record, services.cluster.state().get(volume));
  const SetOptions command{.volume = volume, .options = unstored_access_options(record->volume)};
  if (!command.options.empty()) TRY_VOID(services.cluster.commit(command));
  return Void{};
}

std::span<const Operation> volume_option_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::volume_set, set_option, Access::change, true},
      {cli_protocol::op::volume_reset, reset_option, Access::change, true},
      {cli_protocol::op::nfs_ganesha, switch_ganesha, Access::change, true},
      {cli_protocol::op::volume_set_help, set_help, Access::inspect, false},
      {cli_protocol::op::option_group, option_group, Access::inspect, false},
  };
  return operations;
}

}  // namespace ashlar::glusterd
