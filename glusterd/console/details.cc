// Collects the sections of the pages from the handlers of the commands that list them.
#include "glusterd/console/details.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "core/check.h"
#include "glusterd/commands/operation.h"
#include "glusterd/georep/status.h"
#include "glusterd/state/json_text.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

namespace op = cli_protocol::op;
using Json = nlohmann::json;

/// The handler is called directly, so that a page that polls leaves nothing in cmd_history.log.
Outcome<Json> listed_by(Services& services, std::string_view operation, const Json& args) {
  const Operation* found = find_operation(operation);
  check(found != nullptr, "the operation has a handler");
  return found->handler(services, Fields(args));
}

Json with_members(const Json& object, std::initializer_list<const char*> names) {
  Json chosen = Json::object();
  for (const char* name : names)
    if (object.contains(name)) chosen[name] = object[name];
  return chosen;
}

Outcome<Json> snapshots_section(Services& services, const VolumeRecord& record) {
  const Json args = {{"volname", record.volume.name}, {"name", ""}};
  TRY(const Json listed, listed_by(services, op::snapshot_list, args));
  TRY(const Json scheduled, listed_by(services, op::snapshot_schedules, args));
  Json snapshots = Json::array();
  for (const Json& one : list_in(listed, "snapshots"))
    snapshots.push_back(with_members(one, {"name", "description", "created", "is_active"}));
  const std::vector<Json> schedules = list_in(scheduled, "schedules");
  return Json{{"list", std::move(snapshots)},
              {"limit", number_in(listed, "hard_limit")},
              {"schedule", schedules.empty() ? Json() : schedules.front()}};
}

Outcome<Json> quotas_section(Services& services, const VolumeRecord& record) {
  std::set<std::pair<std::string, bool>> lists;
  for (const QuotaLimit& limit : record.quota_limits)
    lists.emplace(kind_name(account_of(limit)), limit.is_objects);
  Json limits = Json::array();
  std::set<std::string> warnings;
  for (const auto& [kind, is_objects] : lists) {
    TRY(const Json listed, listed_by(services, op::volume_quota_list,
                                     {{"volname", record.volume.name},
                                      {"kind", kind},
                                      {"objects", is_objects},
                                      {"names", Json::array()}}));
    for (const Json& row : list_in(listed, "rows")) {
      if (!row.contains("hard")) continue;  // removed meanwhile
      Json& limit = limits.emplace_back(with_members(row, {"name", "hard", "soft"}));
      limit["kind"] = kind;
      limit["unit"] = is_objects ? "objects" : "bytes";
      limit["used"] = is_objects ? Json(number_in(row, "files") + number_in(row, "directories"))
                                 : row.at("bytes");
    }
    for (const Json& warning : list_in(listed, "warnings"))
      warnings.insert(warning.get<std::string>());
  }
  return Json{{"is_enabled", is_enabled(record.volume, "features.quota")},
              {"limits", std::move(limits)},
              {"warnings", warnings}};
}

Json shown_session(const Json& row) {
  return with_members(
      row, {"volume", "secondary", "node", "state", "fault", "last_synced", "lag", "failures"});
}

Outcome<Json> georep_section(Services& services, const VolumeRecord& record) {
  TRY(const Json listed,
      listed_by(services, op::georep_status,
                {{"volname", record.volume.name}, {"host", ""}, {"secondary", ""}}));
  Json sessions = Json::array();
  for (const Json& one : list_in(listed, "sessions")) sessions.push_back(shown_session(one));
  return Json{{"sessions", std::move(sessions)}, {"is_secondary", record.georep.is_secondary()}};
}

Outcome<Json> classes_section(Services& services, const VolumeRecord& record) {
  return listed_by(services, op::volume_class_list,
                   {{"volname", record.volume.name}, {"fresh", false}});
}

// The ids of the keys are left out, because they are half of a credential.
Outcome<Json> s3_section(Services& services, const VolumeRecord& record) {
  const Json args = {{"volname", record.volume.name}};
  TRY(Json section, listed_by(services, op::volume_s3_status, args));
  TRY(const Json listed, listed_by(services, op::volume_s3_list_keys, args));
  section["keys"] = Json::array();
  for (const Json& key : list_in(listed, "keys"))
    section["keys"].push_back(with_members(key, {"name", "uid", "gid", "read_only"}));
  return section;
}

Outcome<Json> options_section(Services&, const VolumeRecord& record) {
  Json changed = Json::array();
  for (const auto& [key, value] : record.volume.options) {
    const VolumeOption* option = is_user_key(key) ? nullptr : find_option(key);
    if (option != nullptr && value == option->default_value) continue;
    changed.push_back(
        {{"name", key},
         {"value", value},
         {"default", std::string(option == nullptr ? "" : option->default_value.value_or(""))}});
  }
  return Json{{"changed", std::move(changed)}};
}

struct VolumeSection {
  const char* name;
  Outcome<Json> (*collect)(Services& services, const VolumeRecord& record);
};

// clang-format off
constexpr VolumeSection volume_sections[] = {
    {"snapshots", snapshots_section},
    {"quotas", quotas_section},
    {"geo_replication", georep_section},
    {"classes", classes_section},
    {"s3", s3_section},
    {"options", options_section},
};
// clang-format on

Json sessions_of_node(Services& services, const std::string& uuid) {
  Json sessions = Json::array();
  for (const Json& one : georep_status(services))
    if (text_in(one, "node_uuid") == uuid) sessions.push_back(shown_session(one));
  return Json{{"sessions", std::move(sessions)}};
}

Outcome<Json> gateways_of_node(Services& services, const std::string& node) {
  std::vector<std::string> volumes;
  const ClusterState& state = services.cluster.state();
  for (const auto& [name, record] : state.volumes)
    if (state.settings.s3_gateway_of(name).is_enabled()) volumes.push_back(name);
  const std::vector<Outcome<Json>> statuses = parallel(volumes, [&](const std::string& volume) {
    return listed_by(services, op::volume_s3_status, {{"volname", volume}});
  });
  Json gateways = Json::array();
  for (std::size_t i = 0; i < volumes.size(); ++i) {
    if (!statuses[i]) return statuses[i];
    for (const Json& one : list_in(*statuses[i], "gateways"))
      if (text_in(one, "node") == node) gateways.emplace_back(one)["volume"] = volumes[i];
  }
  return Json{{"gateways", std::move(gateways)}};
}

Json section_or_error(Outcome<Json> collected) {
  return collected ? *std::move(collected) : Json{{"error", collected.error().text}};
}

}  // namespace

Outcome<Json> volume_details(Services& services, const std::string& name) {
  TRY(const VolumeRecord* found, services.cluster.state().get(name));
  const VolumeRecord record = *found;
  Json details = {{"name", name}, {"id", record.volume.id.text()}};
  parallel(volume_sections, [&](const VolumeSection& section) {
    details[section.name] = section_or_error(section.collect(services, record));
    return Void{};
  });
  return details;
}

Json node_details(Services& services, const std::string& uuid, const std::string& name) {
  return {{"name", name},
          {"uuid", uuid},
          {"geo_replication", sessions_of_node(services, uuid)},
          {"s3", section_or_error(gateways_of_node(services, name))}};
}

}  // namespace ashlar::glusterd
