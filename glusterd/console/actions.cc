// Validates the bodies of the actions in docs/reference/console-api.md, and translates them.
#include "glusterd/console/actions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "core/text/units.h"
#include "glusterd/commands/services.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/snapshot_retention.h"

namespace ashlar::glusterd {
namespace {

namespace op = cli_protocol::op;
using cli_protocol::Request;

Request action_request(std::string_view operation, Json args, std::string command) {
  return {.op = std::string(operation), .args = std::move(args), .command = std::move(command)};
}

// `start force` would also start a stopped volume, and would turn the empty mount point of a
// missing disk into a brick. The checks of a plain start refuse such a directory.
Outcome<Request> start_bricks_request(Services& services, const Json& body) {
  const std::string name = text_in(body, "volume");
  TRY(const Volume volume, volume_named(services, name));
  if (volume.status != VolumeStatus::started)
    return refuse(
        fmt::format("volume {0} is stopped; start it with 'gluster volume start {0}'", name));
  if (const Outcome<Void> sound = services.bricks.check_start(volume, false); !sound)
    return refuse(
        fmt::format("{}. Check that the brick's disk is mounted; 'gluster doctor' on its "
                    "node shows the remedy",
                    sound.error().text));
  return action_request(op::volume_start, {{"volname", name}, {"force", true}},
                        fmt::format("volume start {} force", name));
}

// The command fails while a brick is offline, but with GlusterFS's text, which names no cause.
Outcome<Request> heal_request(Services& services, const Json& body) {
  const std::string name = text_in(body, "volume");
  TRY(const Volume volume, volume_named(services, name));
  if (!has_redundant_sets(volume))
    return refuse(fmt::format("volume {} has no redundancy, so there is nothing to heal", name));
  std::vector<std::string> offline = parallel(volume.bricks, [&](const Brick& brick) {
    return services.bricks.is_online(name, brick) ? std::string() : brick_name(brick);
  });
  std::erase(offline, "");
  if (volume.status == VolumeStatus::started && !offline.empty())
    return refuse(fmt::format(
        "these bricks are offline: {}. Start them or their nodes; heal then begins by itself",
        fmt::join(offline, ", ")));
  return action_request(op::volume_heal, {{"volname", name}, {"words", Json::array()}},
                        "volume heal " + name);
}

Outcome<Request> snapshot_request(Services& services, const Json& body) {
  constexpr std::size_t description_bytes_max = 1024;
  const std::string volume = text_in(body, "volume"), name = text_in(body, "name"),
                    description = text_in(body, "description");
  if (description.size() > description_bytes_max)
    return refuse(fmt::format("a description may have at most {} bytes", description_bytes_max),
                  EINVAL);
  TRY_VOID(check_room_for_snapshot(services.cluster.state(), volume));
  return action_request(
      op::snapshot_create,
      {{"volname", volume}, {"name", name}, {"description", description}, {"timestamp", false}},
      fmt::format("snapshot create {} {} no-timestamp", name, volume));
}

Outcome<Request> quota_request(Services&, const Json& body) {
  const std::string volume = text_in(body, "volume"), kind = text_in(body, "kind"),
                    name = text_in(body, "name"), limit = text_in(body, "limit"),
                    soft = text_in(body, "soft_limit");
  if (kind != "directory" && kind != "user" && kind != "group")
    return refuse("\"kind\" must be directory, user or group", EINVAL);
  // A limit of 0 would remove the limit.
  const std::uint64_t hard = units::parse_size(limit).value_or(0);
  if (hard == 0 || hard > INT64_MAX)
    return refuse("the limit must be a size such as 500MB, 1.5GB or 2TiB", EINVAL);
  const Result<std::int64_t> percent =
      soft.empty() ? Result<std::int64_t>(-1) : units::parse_whole_percent(soft);
  if (!percent) return refuse("the soft limit must be a percentage such as 80%", EINVAL);
  return action_request(op::volume_quota,
                        {{"volname", volume},
                         {"action", "limit"},
                         {"kind", kind},
                         {"names", Json::array({name})},
                         {"objects", false},
                         {"hard", static_cast<std::int64_t>(hard)},
                         {"soft_percent", *percent}},
                        fmt::format("volume quota {} limit-{} {} {}{}{}", volume,
                                    kind == "directory" ? "usage" : kind, name, limit,
                                    soft.empty() ? "" : " ", soft));
}

template <bool is_on>
Outcome<Request> maintenance_request(Services& services, const Json& body) {
  const std::string name = text_in(body, "node");
  for (const Pool::Node& node : all_nodes(services)) {
    if (node.name() != name) continue;
    const bool is_local = node.contact.uuid == services.cluster.state().node;
    return action_request(op::peer_maintenance,
                          {{"hostname", is_local ? "localhost" : name}, {"on", is_on}},
                          fmt::format("peer maintenance {} {}", name, is_on ? "on" : "off"));
  }
  return refuse(fmt::format("the pool has no node named {}", name));
}

template <bool is_on>
Outcome<Request> mute_request(Services&, const Json& body) {
  const std::string code = text_in(body, "code"), volume = text_in(body, "volume"),
                    duration = text_in(body, "duration");
  return action_request(
      is_on ? op::health_mute : op::health_unmute,
      {{"code", code}, {"volname", volume}, {"duration", duration}},
      fmt::format("health {} {}{}{}", is_on ? "mute" : "unmute", code, is_on ? " " + duration : "",
                  volume.empty() ? "" : " volume " + volume));
}

/// All members of a body are strings.
struct ConsoleAction {
  std::string_view name;
  Outcome<Request> (*translate)(Services& services, const Json& body);
  std::array<std::string_view, 4> required;
  std::string_view optional = {};
};

constexpr ConsoleAction console_actions[] = {
    {"start-bricks", start_bricks_request, {"volume"}},
    {"heal", heal_request, {"volume"}},
    {"snapshot", snapshot_request, {"volume", "name"}, "description"},
    {"set-quota", quota_request, {"volume", "kind", "name", "limit"}, "soft_limit"},
    {"enter-maintenance", maintenance_request<true>, {"node"}},
    {"leave-maintenance", maintenance_request<false>, {"node"}},
    {"mute", mute_request<true>, {"code", "duration"}, "volume"},
    {"unmute", mute_request<false>, {"code"}, "volume"},
};

Outcome<Void> check_action_body(const ConsoleAction& action, const Json& body) {
  if (!body.is_object()) return refuse("the body must be a JSON object", EINVAL);
  for (const auto& [key, value] : body.items()) {
    if (key.empty() || (key != action.optional && std::ranges::count(action.required, key) == 0))
      return refuse(fmt::format("the action {} has no member \"{}\"", action.name, key), EINVAL);
    if (!value.is_string() || value.get_ref<const std::string&>().contains('\0'))
      return refuse(
          fmt::format("\"{}\" must be a JSON string, and must not contain a NUL character", key),
          EINVAL);
  }
  for (const std::string_view key : action.required)
    if (!key.empty() && text_in(body, std::string(key)).empty())
      return refuse(fmt::format("the action {} needs the member \"{}\"", action.name, key), EINVAL);
  return Void{};
}

/// Each call of the handler waits up to a second. Suspends.
Outcome<Json> await_console_snapshot(Services& services, const Json& created) {
  const Nanos end = services.lane.now() + std::chrono::seconds(20);
  const Json args = {{"uuid", text_in(created, "uuid")}};
  for (;;) {
    TRY(Json progress,
        services.find_operation(op::snapshot_progress)->handler(services, Fields(args)));
    if (flag_in(progress, "is_done") || services.lane.now() >= end) return progress;
  }
}

}  // namespace

bool is_console_action(std::string_view name) {
  return std::ranges::count(console_actions, name, &ConsoleAction::name) > 0;
}

Outcome<Request> request_of_action(Services& services, std::string_view name, const Json& body) {
  const ConsoleAction* action = std::ranges::find(console_actions, name, &ConsoleAction::name);
  if (action == std::end(console_actions)) return refuse("there is no such action", EINVAL);
  TRY_VOID(check_action_body(*action, body));
  return action->translate(services, body);
}

Outcome<Json> result_of_action(Services& services, const Request& request, const Json& data) {
  Json result = {{"command", "gluster " + request.command},
                 {"is_done", true},
                 {"warnings", list_in(data, "warnings")}};
  std::vector<std::string> offline;
  for (const Json& brick : list_in(data, "offline_bricks"))
    offline.push_back(brick.get<std::string>());
  if (!offline.empty())
    return refuse(
        fmt::format("these bricks are still offline: {}. Check that their nodes are up, and run "
                    "'gluster doctor' there",
                    fmt::join(offline, ", ")));
  if (request.op != op::snapshot_create) return result;
  TRY(const Json progress, await_console_snapshot(services, data));
  result["is_done"] = flag_in(progress, "is_done");
  if (const std::string warning = text_in(progress, "warning"); !warning.empty())
    result["warnings"].push_back(warning);
  if (flag_in(data, "is_at_soft_limit"))
    result["warnings"].push_back("the volume has reached its soft limit of snapshots");
  return result;
}

}  // namespace ashlar::glusterd
