// Handlers of volume geo-replication.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "glusterd/georep/config.h"
#include "glusterd/georep/receiver_calls.h"
#include "glusterd/georep/status.h"
#include "glusterd/georep/supervisor.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

Outcome<GeorepTarget> georep_target_of(const Fields& fields) {
  GeorepTarget target;
  TRY(target.host, fields.text("host"));
  TRY(target.volume, fields.text("secondary"));
  if (!consists_of_word_characters(target.host, ".-_:") ||
      !consists_of_word_characters(target.volume, "-_"))
    return refuse(fmt::format("Invalid secondary url: {}::{}", target.host, target.volume));
  return target;
}

Outcome<std::string> accept_georep(Services& services, const Fields& fields, ChangeGeorep command) {
  TRY(command.value, fields.text("value"));
  if (!consists_of_word_characters(command.value, ".-_*?,@") || command.value.starts_with(','))
    return refuse("give the common names of the primary's certificates, separated by commas");
  TRY_VOID(services.cluster.commit(command));
  services.feature<GeorepSupervisor>().reconcile();
  if (const std::string problem =
          services.feature<GeorepSupervisor>().receiver_problem(command.volume);
      !problem.empty())
    return refuse(fmt::format("volume {} is a secondary now, but its receiver does not run: {}",
                              command.volume, problem));
  return fmt::format("Volume {} is read-only, and accepts geo-replication from {}", command.volume,
                     command.value);
}

/// close_secondary() stops the workers before the volume is writable.
Outcome<std::string> promote_georep(Services& services, const VolumeRecord& record,
                                    const ChangeGeorep& command) {
  TRY_VOID(services.cluster.preview(command));
  const Outcome<Void> closed = record.volume.status == VolumeStatus::started
                                   ? close_secondary(services, record)
                                   : refuse("it is not started");
  if (!closed && !command.force)
    return refuse(fmt::format(
        "cannot write to volume {}: {}. Start it and its bricks, or use 'promote force'",
        command.volume, closed.error().text));
  TRY_VOID(services.cluster.commit(command));
  services.feature<GeorepSupervisor>().reconcile();
  const Outcome<std::string> found =
      closed ? salvage_secondary(services, record) : std::unexpected(closed.error());
  return fmt::format(
      "Volume {} is writable, and no longer a secondary{}", command.volume,
      found
          ? *found
          : fmt::format("\nFiles that were being renamed or copied may be left in /.georep/parked, "
                        "and those that /.georep/flags names may be partly updated: {}",
                        found.error().text));
}

Outcome<std::string> configure_georep(Services& services, const Fields& fields,
                                      ChangeGeorep command) {
  TRY(const std::string name, fields.text("key"));
  TRY(const std::string value, fields.text("value"));
  TRY(command.key, georep_config_name(name));
  if (!value.empty()) {
    TRY(command.value, georep_config_value(command.key, value, services.lane.wall_time().sec));
  }
  TRY_VOID(services.cluster.commit(command));
  return std::string("geo-replication config updated successfully");
}

/// The names among `settings` that have no effect.
Json ignored_among(const std::map<std::string, std::string>& settings) {
  Json names = Json::array();
  for (const auto& entry : settings)
    if (is_ignored_georep_config(entry.first)) names.push_back(entry.first);
  return names;
}

Outcome<std::string> change_georep_session(Services& services, const Fields& fields,
                                           const Volume& volume, ChangeGeorep command) {
  TRY(command.secondary, georep_target_of(fields));
  if (command.verb == "config") return configure_georep(services, fields, std::move(command));
  const std::string url = GeorepSession{.secondary = command.secondary}.url();
  TRY(const ClusterState next, services.cluster.preview(command));
  if (command.verb == "start" && volume.status != VolumeStatus::started)
    return refuse(
        fmt::format("Volume {} needs to be started before geo-replication start", volume.name));
  ProbedSecondary probed;
  if (command.verb == "create") {
    TRY_VOID(services.graph_check.check_change(volume, next.find(volume.name)->volume));
    if (!fields.boolean("no_verify").value_or(false)) {
      TRY(probed, probe_secondary(services.settings, volume, command.secondary));
      command.secondary.id = probed.id;
    }
  }
  TRY_VOID(services.cluster.commit(command));
  if (command.verb == "create")
    store_secondary_hosts(services.cluster, volume.name, url, probed.hosts);
  services.feature<GeorepSupervisor>().reconcile();
  return std::string();
}

Outcome<Json> change_georep(Services& services, const Fields& fields) {
  ChangeGeorep command;
  TRY(command.volume, fields.text("volname"));
  TRY(command.verb, fields.text("verb"));
  TRY(command.force, fields.boolean("force"));
  command.token = services.lane.new_gfid();
  TRY(const VolumeRecord* const current, services.cluster.state().get(command.volume));
  const VolumeRecord record = *current;  // the state may change while this suspends
  TRY(const std::string message,
      command.verb == "accept" ? accept_georep(services, fields, command)
      : command.verb == "promote"
          ? promote_georep(services, record, command)
          : change_georep_session(services, fields, record.volume, command));
  if (command.verb != "config") return Json{{"message", message}};
  TRY(const std::string key, fields.text("key"));
  TRY(const std::string name, georep_config_name(key));
  return Json{{"message", message}, {"ignored", ignored_among({{name, ""}})}};
}

Outcome<Json> show_georep_config(Services& services, const Fields& fields) {
  TRY(const std::string volume, fields.text("volname"));
  TRY(const VolumeRecord* const record, services.cluster.state().get(volume));
  TRY(const GeorepTarget target, georep_target_of(fields));
  const std::string url = GeorepSession{.secondary = target}.url();
  const auto session = std::ranges::find(record->georep.sessions, url, &GeorepSession::url);
  if (session == record->georep.sessions.end())
    return refuse(
        fmt::format("Geo-replication session between {} and {} does not exist.", volume, url));
  std::map<std::string, std::string> all = georep_config(*session);
  TRY(const std::string key, fields.text("key"));
  if (!key.empty()) {
    TRY(const std::string name, georep_config_name(key));
    all = {{name, all[name]}};
  }
  return Json{{"config", all}, {"ignored", ignored_among(all)}};
}

/// The fields that are empty select all sessions.
Outcome<Json> show_georep_status(Services& services, const Fields& fields) {
  TRY(const std::string volume, fields.text("volname"));
  TRY(const std::string host, fields.text("host"));
  TRY(const std::string secondary, fields.text("secondary"));
  if (!volume.empty()) TRY_VOID(services.cluster.state().get(volume));
  std::vector<Json> rows = georep_status(services);
  std::erase_if(rows, [&](const Json& row) {
    return (!volume.empty() && text_in(row, "volume") != volume) ||
           (!host.empty() && text_in(row, "secondary") != host + "::" + secondary);
  });
  Json accepting = Json::array();
  for (const auto& [name, record] : services.cluster.state().volumes)
    if (record.georep.is_secondary() && host.empty() && (volume.empty() || volume == name))
      accepting.push_back({{"volume", name}, {"names", record.georep.acceptance.names}});
  return Json{{"sessions", rows}, {"secondaries", std::move(accepting)}};
}

Outcome<Json> list_georep_workers(Services& services, const Fields&) {
  return Json{{"workers", services.feature<GeorepSupervisor>().workers()}};
}

}  // namespace

OperationGroups GeorepSupervisor::operations() const {
  static constexpr Operation list[] = {
      {cli_protocol::op::volume_geo_replication, change_georep, Access::change, true},
      {cli_protocol::op::georep_config, show_georep_config, Access::inspect, false},
      {cli_protocol::op::georep_status, show_georep_status, Access::inspect, false},
      {cli_protocol::op::georep_workers, list_georep_workers, Access::inspect, false},
  };
  return {list};
}

}  // namespace ashlar::glusterd
