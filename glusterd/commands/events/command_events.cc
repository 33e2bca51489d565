// The table that maps operations and their arguments to GlusterFS's events and fields.
#include "glusterd/commands/events/command_events.h"

#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

namespace op = cli_protocol::op;
using Json = nlohmann::json;

struct EventField {
  const char* name = nullptr;
  const char* argument = nullptr;
};

/// action  see action_of(); empty matches any
struct CommandEvent {
  std::string_view operation, action, event;
  std::array<EventField, 3> fields = {};
};

constexpr EventField as_name{"name", "volname"}, with_force{"force", "force"},
    with_bricks{"bricks", "bricks"}, with_host{"host", "hostname"}, as_volume{"Volume", "volname"},
    with_source{"source-brick", "source"}, with_target{"destination-brick", "target"},
    as_snapshot{"snapshot_name", "name"};
constexpr std::array<EventField, 3> as_session = {EventField{"primary", "volname"},
                                                  EventField{"secondary_host", "host"},
                                                  EventField{"secondary_volume", "secondary"}};

constexpr CommandEvent command_events[] = {
    {op::volume_create, "", "VOLUME_CREATE", {as_name, with_bricks}},
    {op::volume_start, "", "VOLUME_START", {as_name, with_force}},
    {op::volume_stop, "", "VOLUME_STOP", {as_name, with_force}},
    {op::volume_delete, "", "VOLUME_DELETE", {as_name}},
    {op::volume_set, "", "VOLUME_SET", {as_name, EventField{"options", "options"}}},
    {op::volume_reset, "", "VOLUME_RESET", {as_name, EventField{"option", "key"}}},
    {op::volume_add_brick, "", "VOLUME_ADD_BRICK", {with_bricks}},
    {op::volume_remove_brick, "start", "VOLUME_REMOVE_BRICK_START", {with_bricks}},
    {op::volume_remove_brick, "stop", "VOLUME_REMOVE_BRICK_STOP", {with_bricks}},
    {op::volume_remove_brick, "commit", "VOLUME_REMOVE_BRICK_COMMIT", {with_bricks}},
    {op::volume_remove_brick, "force", "VOLUME_REMOVE_BRICK_FORCE", {with_bricks}},
    {op::volume_rebalance, "start", "VOLUME_REBALANCE_START"},
    {op::volume_rebalance, "stop", "VOLUME_REBALANCE_STOP"},
    {op::volume_replace_brick, "", "BRICK_REPLACE", {as_volume, with_source, with_target}},
    {op::volume_reset_brick, "start", "BRICK_RESET_START", {as_volume, with_source}},
    {op::volume_reset_brick, "", "BRICK_RESET_COMMIT", {as_volume, with_source, with_target}},
    {op::volume_use_spare, "", "SPARE_USED", {with_source, with_target}},
    {op::volume_quota, "enable", "QUOTA_ENABLE"},
    {op::volume_quota, "disable", "QUOTA_DISABLE"},
    {op::volume_bitrot, "enable", "BITROT_ENABLE", {as_name}},
    {op::volume_bitrot, "disable", "BITROT_DISABLE", {as_name}},
    {op::snapshot_activate, "on", "SNAPSHOT_ACTIVATED", {as_snapshot}},
    {op::snapshot_activate, "off", "SNAPSHOT_DEACTIVATED", {as_snapshot}},
    {op::snapshot_restore, "", "SNAPSHOT_RESTORED", {as_snapshot}},
    {op::volume_geo_replication, "create", "GEOREP_CREATE", as_session},
    {op::volume_geo_replication, "start", "GEOREP_START", as_session},
    {op::volume_geo_replication, "stop", "GEOREP_STOP", as_session},
    {op::volume_geo_replication, "pause", "GEOREP_PAUSE", as_session},
    {op::volume_geo_replication, "resume", "GEOREP_RESUME", as_session},
    {op::volume_geo_replication, "delete", "GEOREP_DELETE", as_session},
    {op::peer_probe, "", "PEER_ATTACH", {with_host}},
    {op::peer_detach, "", "PEER_DETACH", {with_host}},
};

/// The argument that selects among the forms of an operation.
std::string action_of(const Json& args) {
  if (args.contains("verb")) return text_in(args, "verb");
  if (args.contains("is_on")) return flag_in(args, "is_on") ? "on" : "off";
  const std::vector<Json> words = list_in(args, "words");
  return !words.empty() && words.front().is_string() ? words.front().get<std::string>()
                                                     : text_in(args, "action");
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

void post_command_event(EventLog& events, const cli_protocol::Request& request) {
  const std::string action = action_of(request.args);
  const auto found = std::ranges::find_if(command_events, [&](const CommandEvent& one) {
    return one.operation == request.op && (one.action.empty() || one.action == action);
  });
  if (found == std::end(command_events)) return;
  std::map<std::string, std::string> fields;
  if (std::string volume = text_in(request.args, "volname"); !volume.empty())
    fields["volume"] = std::move(volume);
  for (const EventField& field : found->fields)
    if (field.name != nullptr) fields[field.name] = argument_text(request.args, field.argument);
  events.post(std::string(found->event), std::move(fields));
}

}  // namespace ashlar::glusterd
