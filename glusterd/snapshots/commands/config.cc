// Handlers of snapshot config and snapshot schedule.
#include <fmt/format.h>

#include <cerrno>
#include <cstdint>

#include "glusterd/snapshots/snapshots.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/snapshot_retention.h"

namespace ashlar::glusterd {
namespace {

Outcome<std::string> optional_volume(const Services& services, const Fields& fields) {
  TRY(std::string name, fields.text("volname"));
  if (name.empty() || services.cluster.state().find(name) != nullptr) return name;
  return refuse(fmt::format("Volume ({}) does not exist", name));
}

Outcome<Json> get_snapshot_config(Services& services, const Fields& fields) {
  TRY(const std::string wanted, optional_volume(services, fields));
  const SnapshotSettings settings(services.cluster.state().options);
  Json volumes = Json::array();
  for (const auto& [name, record] : services.cluster.state().volumes)
    if (wanted.empty() || name == wanted)
      volumes.push_back({{"name", name},
                         {"hard_limit", record.volume.snapshots_max},
                         {"effective_hard_limit", settings.hard_limit_of(record.volume)},
                         {"soft_limit", settings.soft_limit_of(record.volume)}});
  return Json{{"hard_limit", settings.hard_limit},
              {"soft_percent", settings.soft_percent},
              {"auto_delete", settings.auto_delete},
              {"activate_on_create", settings.activate_on_create},
              {"volumes", std::move(volumes)}};
}

Outcome<Json> set_snapshot_config(Services& services, const Fields& fields) {
  ConfigureSnapshots command;
  TRY(command.volume, fields.text("volname"));
  TRY(command.settings, fields.pairs("settings"));
  for (auto& [key, value] : command.settings)
    if (key == "activate-on-create") key = snapshot_setting::activate_on_create;
  TRY_VOID(services.cluster.commit(command));
  return Json::object();
}

Outcome<Json> list_schedules(Services& services, const Fields& fields) {
  TRY(const std::string wanted, optional_volume(services, fields));
  Json schedules = Json::array();
  for (const auto& [name, schedule] : services.cluster.state().snapshot_catalog.schedules) {
    if (!wanted.empty() && name != wanted) continue;
    Json keep = Json::array();
    for (const std::string_view rule : retention_rules)
      if (const auto count = schedule.keep.find(std::string(rule)); count != schedule.keep.end())
        keep.push_back({{"rule", rule}, {"count", count->second}});
    schedules.push_back({{"volume", name},
                         {"interval", schedule.interval_s},
                         {"keep", std::move(keep)},
                         {"last_run", schedule.last_run_s}});
  }
  return Json{{"schedules", std::move(schedules)}};
}

Outcome<Json> set_schedule(Services& services, const Fields& fields) {
  ScheduleSnapshots command;
  TRY(command.volume, fields.text("volname"));
  TRY(command.schedule.interval_s, fields.number("interval"));
  TRY(const VolumeRecord* record, services.cluster.state().get(command.volume));
  const std::uint32_t limit =
      SnapshotSettings(services.cluster.state().options).hard_limit_of(record->volume);
  std::uint64_t total = 0;
  for (const std::string_view name : retention_rules) {
    const std::string rule(name);
    const std::uint64_t count = number_in(fields.object("keep").all(), rule);
    if (count > 0) command.schedule.keep[rule] = static_cast<std::uint32_t>(count);
    total += std::min<std::uint64_t>(count, UINT32_MAX);
  }
  // A new snapshot exists before the expired ones are deleted.
  if (command.schedule.interval_s != 0 && (total == 0 || total >= limit))
    return refuse(fmt::format("the schedule keeps up to {} snapshots, but must keep at least 1 and "
                              "fewer than the volume's snap-max-hard-limit of {}",
                              total, limit),
                  EINVAL);
  if (command.schedule.interval_s < 0) return refuse("the interval is negative", EINVAL);
  TRY_VOID(services.cluster.commit(command));
  return Json::object();
}

}  // namespace

std::span<const Operation> snapshot_config_operations() {
  namespace op = cli_protocol::op;
  static constexpr Operation operations[] = {
      {op::snapshot_config, get_snapshot_config, Access::inspect, false},
      {op::snapshot_set_config, set_snapshot_config, Access::change, true},
      {op::snapshot_schedules, list_schedules, Access::inspect, false},
      {op::snapshot_set_schedule, set_schedule, Access::change, true},
  };
  return operations;
}

}  // namespace ashlar::glusterd
