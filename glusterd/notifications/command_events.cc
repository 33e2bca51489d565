// The table that maps operations and their outcomes to GlusterFS's events and fields.
#include "glusterd/notifications/command_events.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/text/units.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

namespace op = cli_protocol::op;
using Json = nlohmann::json;

/// argument  a member of the request's arguments, or else of the reply's data
struct EventField {
  const char* name = nullptr;
  const char* argument = nullptr;
};

/// action     see action_of(); empty matches any
/// succeeded  the event if the command succeeds, if any
/// failed     the event if it fails, if any; it also gets the field "error"
/// complete   adds the fields that are not copies of an argument
struct CommandEvent {
  std::string_view operation, action, succeeded, failed;
  std::array<EventField, 3> fields = {};
  void (*complete)(const cli_protocol::Request&, NodeEvent&) = nullptr;
};

/// The word that follows `before` in the command as it was typed, or an empty string.
std::string typed_word_after(const cli_protocol::Request& request, const std::string& before) {
  const std::size_t found = request.command.rfind(' ' + before + ' ');
  if (found == std::string::npos) return "";
  const std::size_t start = found + before.size() + 2;
  return request.command.substr(start, request.command.find(' ', start) - start);
}

std::string word_of_list(const Json& args, const char* name, std::size_t index) {
  const std::vector<Json> words = list_in(args, name);
  return index < words.size() && words[index].is_string() ? words[index].get<std::string>() : "";
}

void add_option_pairs(const cli_protocol::Request& request, NodeEvent& event) {
  for (const Json& one : list_in(request.args, "options"))
    event.options.emplace_back(text_in(one, "key"), text_in(one, "value"));
}

void add_reset_option(const cli_protocol::Request& request, NodeEvent& event) {
  const std::string key = text_in(request.args, "key");
  event.fields["option"] = key.empty() ? "all" : key;
}

void add_scrub_value(const cli_protocol::Request& request, NodeEvent& event) {
  event.fields["value"] = word_of_list(request.args, "words", 1);
}

// GlusterFS has limits only on directories, and reports a limit as it was typed.
void add_quota_limit(const cli_protocol::Request& request, NodeEvent& event) {
  const std::string name = word_of_list(request.args, "names", 0);
  const std::string kind = text_in(request.args, "kind");
  event.fields["path"] = kind == "directory" ? name : "";
  if (kind != "directory") event.fields[kind] = name;
  if (const std::uint64_t hard = number_in(request.args, "hard"); hard > 0) {
    const std::string typed = typed_word_after(request, name);
    // The word is not the whole limit if that has a blank, as in "2 MiB".
    const bool is_whole = kind == "directory" && units::parse_size(typed).value_or(0) == hard;
    event.fields["limit"] = is_whole ? typed : std::to_string(hard);
  }
}

void add_snapshot_settings(const cli_protocol::Request& request, NodeEvent& event) {
  const std::string volume = text_in(request.args, "volname");
  event.fields["config_type"] = volume.empty() ? "system_config" : "volume_config";
  if (!volume.empty()) event.fields["volume_name"] = volume;
  for (const Json& setting : list_in(request.args, "settings")) {
    const std::string key = text_in(setting, "key");
    event.fields[key == "snap-max-hard-limit"          ? "hard_limit"
                 : key == "snap-max-soft-limit"        ? "soft_limit"
                 : key.ends_with("activate-on-create") ? "snap-activate"
                                                       : key] = text_in(setting, "value");
  }
}

void add_schedule_status(const cli_protocol::Request& request, NodeEvent& event) {
  event.fields["status"] = request.command;
}

// Except for "force", GlusterFS sends a flag as a string, and only if the command has it.
void add_georep_session(const cli_protocol::Request& request, NodeEvent& event) {
  const Json& args = request.args;
  const std::string host = text_in(args, "host"), volume = text_in(args, "secondary");
  event.fields.insert({{"primary", text_in(args, "volname")},
                       {"secondary", host + "::" + volume},
                       {"secondary_host", host},
                       {"secondary_volume", volume}});
  const bool deletes = text_in(args, "verb") == "delete", force = flag_in(args, "force");
  event.fields["force"] = force && !deletes ? "1" : "0";
  if (force && deletes) event.fields["reset_sync_time"] = "1";
  if (flag_in(args, "no_verify")) event.fields["no_verify"] = "1";
  for (const Json& ignored : list_in(args, "ignored")) {
    if (ignored == "push-pem") event.fields["push_pem"] = "1";
    if (ignored == "ssh-port") event.fields["ssh_port"] = typed_word_after(request, "ssh-port");
  }
}

constexpr EventField as_name{"name", "volname"}, with_force{"force", "force"},
    with_bricks{"bricks", "bricks"}, with_host{"host", "hostname"}, as_volume{"Volume", "volname"},
    with_source{"source-brick", "source"}, with_target{"destination-brick", "target"},
    as_snapshot{"snapshot_name", "name"}, with_snapshot_id{"snapshot_uuid", "uuid"},
    with_key{"option", "key"};

// The first row that matches counts. A snapshot or a clone is complete only after its command has
// returned, so its success is posted elsewhere.
// clang-format off
constexpr CommandEvent command_events[] = {
    {op::volume_create, "", "VOLUME_CREATE", "", {as_name, with_bricks}},
    {op::volume_start, "", "VOLUME_START", "", {as_name, with_force}},
    {op::volume_stop, "", "VOLUME_STOP", "", {as_name, with_force}},
    {op::volume_delete, "", "VOLUME_DELETE", "", {as_name}},
    {op::volume_set, "", "VOLUME_SET", "", {as_name, EventField{"options", "options"}},
     add_option_pairs},
    {op::volume_reset, "", "VOLUME_RESET", "", {as_name}, add_reset_option},
    {op::volume_add_brick, "", "VOLUME_ADD_BRICK", "VOLUME_ADD_BRICK_FAILED", {with_bricks}},
    {op::volume_add_class_bricks, "", "VOLUME_ADD_BRICK", "VOLUME_ADD_BRICK_FAILED", {with_bricks}},
    {op::volume_remove_brick, "start", "VOLUME_REMOVE_BRICK_START",
     "VOLUME_REMOVE_BRICK_START_FAILED", {with_bricks}},
    {op::volume_remove_brick, "stop", "VOLUME_REMOVE_BRICK_STOP",
     "VOLUME_REMOVE_BRICK_STOP_FAILED", {with_bricks}},
    {op::volume_remove_brick, "commit", "VOLUME_REMOVE_BRICK_COMMIT",
     "VOLUME_REMOVE_BRICK_COMMIT_FAILED", {with_bricks}},
    {op::volume_remove_brick, "force", "VOLUME_REMOVE_BRICK_FORCE",
     "VOLUME_REMOVE_BRICK_FORCE_FAILED", {with_bricks}},
    {op::volume_rebalance, "start", "VOLUME_REBALANCE_START", "REBALANCE_START_FAILED"},
    {op::volume_rebalance, "fix-layout start", "VOLUME_REBALANCE_START", "REBALANCE_START_FAILED"},
    {op::volume_rebalance, "stop", "VOLUME_REBALANCE_STOP", ""},
    {op::volume_replace_brick, "", "BRICK_REPLACE", "", {as_volume, with_source, with_target}},
    {op::volume_reset_brick, "start", "BRICK_RESET_START", "", {as_volume, with_source}},
    {op::volume_reset_brick, "", "BRICK_RESET_COMMIT", "", {as_volume, with_source, with_target}},
    {op::volume_use_spare, "", "SPARE_USED", "", {with_source, with_target}},

    {op::volume_quota, "enable", "QUOTA_ENABLE", ""},
    {op::volume_quota, "disable", "QUOTA_DISABLE", ""},
    {op::volume_quota, "limit-usage", "QUOTA_SET_USAGE_LIMIT", "", {}, add_quota_limit},
    {op::volume_quota, "limit-objects", "QUOTA_SET_OBJECTS_LIMIT", "", {}, add_quota_limit},
    {op::volume_quota, "remove-usage", "QUOTA_REMOVE_USAGE_LIMIT", "", {}, add_quota_limit},
    {op::volume_quota, "remove-objects", "QUOTA_REMOVE_OBJECTS_LIMIT", "", {}, add_quota_limit},
    {op::volume_quota, "alert-time", "QUOTA_ALERT_TIME", "", {EventField{"time", "value"}}},
    {op::volume_quota, "soft-timeout", "QUOTA_SOFT_TIMEOUT", "",
     {EventField{"soft-timeout", "value"}}},
    {op::volume_quota, "hard-timeout", "QUOTA_HARD_TIMEOUT", "",
     {EventField{"hard-timeout", "value"}}},
    {op::volume_quota, "default-soft-limit", "QUOTA_DEFAULT_SOFT_LIMIT", "",
     {EventField{"default-soft-limit", "value"}}},

    {op::volume_bitrot, "enable", "BITROT_ENABLE", "", {as_name}},
    {op::volume_bitrot, "disable", "BITROT_DISABLE", "", {as_name}},
    {op::volume_bitrot, "scrub-throttle", "BITROT_SCRUB_THROTTLE", "", {as_name}, add_scrub_value},
    {op::volume_bitrot, "scrub-frequency", "BITROT_SCRUB_FREQ", "", {as_name}, add_scrub_value},
    {op::volume_bitrot, "ondemand", "BITROT_SCRUB_ONDEMAND", "", {as_name}},
    {op::volume_bitrot, "scrub", "BITROT_SCRUB_OPTION", "", {as_name}, add_scrub_value},

    {op::snapshot_create, "", "", "SNAPSHOT_CREATE_FAILED",
     {as_snapshot, EventField{"volume_name", "volname"}}},
    {op::snapshot_clone, "", "", "SNAPSHOT_CLONE_FAILED",
     {as_snapshot, EventField{"clone_name", "clone"}}},
    {op::snapshot_delete, "", "", "SNAPSHOT_DELETE_FAILED", {as_snapshot}},
    {op::snapshot_activate, "on", "SNAPSHOT_ACTIVATED", "SNAPSHOT_ACTIVATE_FAILED",
     {as_snapshot, with_snapshot_id}},
    {op::snapshot_activate, "off", "SNAPSHOT_DEACTIVATED", "SNAPSHOT_DEACTIVATE_FAILED",
     {as_snapshot, with_snapshot_id}},
    {op::snapshot_restore, "", "SNAPSHOT_RESTORED", "SNAPSHOT_RESTORE_FAILED",
     {as_snapshot, with_snapshot_id, EventField{"volume_name", "volume"}}},
    {op::snapshot_set_config, "", "SNAPSHOT_CONFIG_UPDATED", "SNAPSHOT_CONFIG_UPDATE_FAILED", {},
     add_snapshot_settings},
    {op::snapshot_set_schedule, "on", "SNAPSHOT_SCHEDULER_SCHEDULE_ADDED",
     "SNAPSHOT_SCHEDULER_SCHEDULE_ADD_FAILED", {}, add_schedule_status},
    {op::snapshot_set_schedule, "off", "SNAPSHOT_SCHEDULER_SCHEDULE_DELETED",
     "SNAPSHOT_SCHEDULER_SCHEDULE_DELETE_FAILED", {}, add_schedule_status},

    {op::volume_geo_replication, "create", "GEOREP_CREATE", "", {}, add_georep_session},
    {op::volume_geo_replication, "start", "GEOREP_START", "", {}, add_georep_session},
    {op::volume_geo_replication, "stop", "GEOREP_STOP", "", {}, add_georep_session},
    {op::volume_geo_replication, "pause", "GEOREP_PAUSE", "", {}, add_georep_session},
    {op::volume_geo_replication, "resume", "GEOREP_RESUME", "", {}, add_georep_session},
    {op::volume_geo_replication, "delete", "GEOREP_DELETE", "", {}, add_georep_session},
    {op::volume_geo_replication, "config", "GEOREP_CONFIG_SET", "",
     {with_key, EventField{"value", "value"}}, add_georep_session},
    {op::volume_geo_replication, "config-reset", "GEOREP_CONFIG_RESET", "", {with_key},
     add_georep_session},

    {op::health_mute, "", "PROBLEM_MUTED", "",
     {EventField{"code", "code"}, EventField{"duration", "duration"}}},
    {op::health_unmute, "", "PROBLEM_UNMUTED", "", {EventField{"code", "code"}}},

    {op::peer_probe, "", "PEER_ATTACH", "", {with_host}},
    {op::peer_detach, "", "PEER_DETACH", "", {with_host}},
};
// clang-format on

/// Names the form of an operation that has several.
std::string action_of(const Json& args) {
  if (const std::string verb = text_in(args, "verb"); !verb.empty())
    return verb == "config" && text_in(args, "value").empty() ? "config-reset" : verb;
  if (args.contains("is_on")) return flag_in(args, "is_on") ? "on" : "off";
  if (args.contains("interval")) return number_in(args, "interval") > 0 ? "on" : "off";
  if (args.contains("words"))
    return word_of_list(args, "words", word_of_list(args, "words", 1) == "ondemand" ? 1 : 0);
  std::string action = text_in(args, "action");
  if (action != "limit") return action;
  return std::string(number_in(args, "hard") > 0 ? "limit" : "remove") +
         (flag_in(args, "objects") ? "-objects" : "-usage");
}

/// Bricks are separated by blanks, and the keys and values of options by commas.
std::string argument_text(const Json& args, const char* name) {
  if (args.contains(name) && args[name].is_boolean()) return flag_in(args, name) ? "1" : "0";
  std::string text = text_in(args, name);
  for (const Json& one : list_in(args, name)) {
    if (!text.empty()) text += one.is_string() ? ' ' : ',';
    text += one.is_string() ? one.get<std::string>()
                            : text_in(one, "key") + ',' + text_in(one, "value");
  }
  return text;
}

}  // namespace

void post_command_event(EventLog& events, const cli_protocol::Request& request,
                        const cli_protocol::Reply& reply) {
  const bool has_failed = reply.op_ret != 0;
  // A probe of a node that is already in the pool succeeds with an op_errno.
  if (!has_failed && reply.op_errno != 0) return;
  const std::string action = action_of(request.args);
  const auto found = std::ranges::find_if(command_events, [&](const CommandEvent& one) {
    return one.operation == request.op && (one.action.empty() || one.action == action);
  });
  if (found == std::end(command_events)) return;
  NodeEvent event{.name = std::string(has_failed ? found->failed : found->succeeded), .fields = {}};
  if (event.name.empty()) return;
  if (std::string volume = text_in(request.args, "volname"); !volume.empty())
    event.fields["volume"] = std::move(volume);
  for (const EventField& field : found->fields)
    if (field.name != nullptr)
      event.fields[field.name] = argument_text(
          request.args.contains(field.argument) ? request.args : reply.data, field.argument);
  if (found->complete != nullptr) found->complete(request, event);
  if (has_failed) event.fields["error"] = reply.op_errstr;
  events.post(std::move(event));
}

}  // namespace ashlar::glusterd
