// Handler of volume get.
#include "glusterd/handlers/volume_get.h"

#include <fmt/format.h>

#include <optional>

#include "glusterd/handlers/handlers.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

std::unexpected<CommandError> no_such_option(std::string text, int op_ret = -1) {
  return std::unexpected(CommandError{.text = std::move(text), .op_errno = 0, .op_ret = op_ret});
}

Json shown(std::string_view key, const std::optional<std::string>& value, bool is_default) {
  Json one = {{"name", key}, {"value", nullptr}, {"is_default", is_default}};
  if (value) one["value"] = *value;
  return one;
}

std::optional<std::string> default_of(const Volume& volume, const VolumeOption& option) {
  std::string value = effective_value(volume, option.key);
  if (value.empty() && !option.default_value) return std::nullopt;
  return value;
}

// The value that the administrator set, for the volume or for the whole cluster.
std::optional<std::string> set_value(const ClusterState& state, const Volume& volume,
                                     const VolumeOption& option) {
  if (option.scope == OptionScope::cluster) {
    const std::string* value = find_value(state.options, option.key);
    return value == nullptr ? std::nullopt : std::optional(*value);
  }
  const auto found = volume.options.find(std::string(option.key));
  return found == volume.options.end() ? std::nullopt : std::optional(found->second);
}

// As in GlusterFS, an option that volfiles always contain is not shown as a default.
Json volume_option(const ClusterState& state, const Volume& volume, const VolumeOption& option) {
  if (const std::optional<std::string> value = set_value(state, volume, option))
    return shown(option.key, value, false);
  return shown(option.key, default_of(volume, option), !option.is_written);
}

Json cluster_option(const ClusterState& state, const VolumeOption& option) {
  if (option.key == "cluster.op-version")
    return shown(option.key, std::to_string(state.op_version), false);
  if (option.key == "cluster.max-op-version")
    return shown(option.key, std::to_string(op_version_max), false);
  if (const std::string* value = find_value(state.options, option.key))
    return shown(option.key, *value, false);
  return shown(option.key, std::string(option.default_value.value_or("")), true);
}

}  // namespace

nlohmann::json shown_options(const ClusterState& state, const Volume* volume) {
  Json options = Json::array();
  for (const VolumeOption& option : volume_options()) {
    if (volume != nullptr && option.is_in_get)
      options.push_back(volume_option(state, *volume, option));
    // GlusterFS does not list the setting of the command nfs-ganesha among the options.
    else if (volume == nullptr && option.scope == OptionScope::cluster &&
             option.key != "nfs-ganesha")
      options.push_back(cluster_option(state, option));
  }
  return options;
}

namespace {

Outcome<Json> one_option(const ClusterState& state, const Volume* volume, const std::string& key) {
  if (is_user_key(key)) {
    if (volume == nullptr) return no_such_option("Not a valid option for all volumes");
    const auto found = volume->options.find(key);
    if (found == volume->options.end()) return no_such_option("", -2);
    return shown(key, found->second, false);
  }
  const VolumeOption* option = find_option(key);
  if (option == nullptr) return no_such_option(suggest_option(key));
  if (option->scope == OptionScope::cluster) return cluster_option(state, *option);
  if (volume == nullptr) return no_such_option("Not a valid option for all volumes");
  return volume_option(state, *volume, *option);
}

Outcome<Json> get(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("volname"));
  TRY(const std::string key, fields.text("key"));
  const ClusterState& state = services.cluster.state();
  const Volume* volume = nullptr;
  if (name != "all") {
    const VolumeRecord* record = state.find(name);
    if (record == nullptr) return no_such_option(fmt::format("Volume {} does not exist", name));
    volume = &record->volume;
  }
  if (key == "all") return Json{{"options", shown_options(state, volume)}};
  TRY(Json one, one_option(state, volume, key));
  return Json{{"options", Json::array({std::move(one)})}};
}

}  // namespace

std::span<const Operation> volume_get_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::volume_get, get, Access::inspect, true},
  };
  return operations;
}

}  // namespace ashlar::glusterd
