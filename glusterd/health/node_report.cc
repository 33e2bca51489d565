// Builds a node's report, and converts it to and from JSON.
#include "glusterd/health/node_report.h"

#include <nlohmann/json.hpp>
#include <optional>

#include "glusterd/state/json_text.h"

namespace ashlar {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(HealProgress, files, bytes, at_risk, bytes_per_s,
                                                seconds_left, is_healing, is_lower_bound,
                                                thin_arbiter)

}  // namespace ashlar

namespace ashlar::glusterd {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Finding, topic, state, text, remedy, volume, code)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(EventReport, time, name, fields)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Load, requests, bytes, seconds)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(BrickLoad, kinds, clients)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(RestartFacts, crashes, signal, has_crashed,
                                                is_restarting, failure)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(LeadFacts, is_paired, is_waiting, is_forced,
                                                misses_partner, lacks_witness)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(BrickReport, state, size_bytes, free_bytes,
                                                unusable_bytes, is_out_of_inodes, heal_pending,
                                                load, restarts, is_unverified,
                                                clients_without_arbiter, keeps_name_records,
                                                older_clients, lead)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(WalkFacts, kind, permille, seconds_left)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(TaskReport, kind, is_running, has_failed, files,
                                                bytes, scanned, failures, time_left_s, percent,
                                                is_final_crawl, awaited)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(VolumeReport, bricks, is_self_heal_down,
                                                is_inspected, heal_files, split_brains, heals, task,
                                                walks)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(NodeReport, version, lost_peers, volumes,
                                                is_checked, findings, events)

namespace {

const char* state_of_brick(const BrickFacts& brick) {
  if (brick.is_held) return "held";
  if (brick.is_up && !brick.is_responsive) return "unresponsive";
  if (!brick.disk) return "hung";
  return brick.is_up ? "online" : "offline";
}

}  // namespace

NodeReport report_of(const NodeFacts& facts) {
  NodeReport report{.version = ASHLAR_VERSION};
  for (const VolumeFacts& volume : facts.volumes)
    if (!volume.is_self_heal_up.value_or(true))
      report.volumes[volume.name].is_self_heal_down = true;
  for (const BrickFacts& brick : facts.bricks) {
    const DiskFacts disk = brick.disk.value_or(DiskFacts{});
    report.volumes[brick.volume].bricks[brick.name] = {
        .state = state_of_brick(brick),
        .size_bytes = disk.space.bytes_total,
        .free_bytes = disk.space.bytes_free,
        .unusable_bytes = disk.space.bytes_unusable,
        .is_out_of_inodes = brick.is_out_of_inodes,
        .heal_pending = disk.heals_pending,
        .restarts = brick.restarts,
        .is_unverified = disk.is_unverified,
        .clients_without_arbiter = brick.clients_without_arbiter,
        .keeps_name_records = brick.keeps_name_records,
        .older_clients = brick.older_clients,
        .lead = brick.lead};
    if (disk.is_unverified)
      report.volumes[brick.volume].walks.push_back(
          {brick.volume, "verification", disk.compared_permille, disk.comparison_left_s});
  }
  for (const WalkFacts& walk : facts.walks) report.volumes[walk.volume].walks.push_back(walk);
  for (const HealFacts& heal : facts.heals)
    for (const std::optional<HealProgress>& set : heal.sets)
      report.volumes[heal.volume].heals.push_back(set.value_or(HealProgress{}));
  return report;
}

nlohmann::json node_report_json(const NodeReport& report) { return report; }

Result<NodeReport> read_node_report(const nlohmann::json& json) {
  return value_of_json<NodeReport>(json, "health report");
}

}  // namespace ashlar::glusterd
