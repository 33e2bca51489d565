// Turns the snapshots in the configuration into metrics.
#include "glusterd/monitor/snapshot_metrics.h"

#include "glusterd/state/state.h"

namespace ashlar::glusterd {

std::vector<SnapshotFacts> snapshot_facts(const ClusterState& state) {
  const SnapshotCatalog& catalog = state.snapshot_catalog;
  std::vector<SnapshotFacts> volumes;
  for (const auto& [name, record] : state.volumes) {
    SnapshotFacts facts{.volume = name,
                        .hard_limit = SnapshotSettings(state.options).hard_limit_of(record.volume)};
    for (const Snapshot& one : catalog.list) {
      if (one.origin.name != name) continue;
      const bool is_complete = one.phase == SnapshotPhase::complete;
      ++(is_complete ? facts.complete : facts.unfinished);
      if (is_active(state, one)) ++facts.active;
      if (is_complete) facts.newest_s = static_cast<std::uint64_t>(one.created_s);
    }
    if (const auto schedule = catalog.schedules.find(name); schedule != catalog.schedules.end())
      facts.interval_s = static_cast<std::uint64_t>(schedule->second.interval_s);
    if (facts.complete + facts.unfinished + facts.interval_s > 0) volumes.push_back(facts);
  }
  return volumes;
}

void add_snapshot_metrics(MetricsText& out, const std::vector<SnapshotFacts>& volumes) {
  if (volumes.empty()) return;
  const auto add = [&](const char* name, std::uint64_t SnapshotFacts::* value, const char* help) {
    out.family(name, "gauge", help);
    for (const SnapshotFacts& one : volumes)
      out.sample({{"volume", one.volume}}, static_cast<double>(one.*value));
  };
  add("ashlar_snapshots", &SnapshotFacts::complete, "Complete snapshots of the volume.");
  add("ashlar_snapshots_active", &SnapshotFacts::active, "Snapshots whose bricks should run.");
  add("ashlar_snapshots_unfinished", &SnapshotFacts::unfinished,
      "Snapshots that are being created, cloned, restored or deleted.");
  add("ashlar_snapshots_limit", &SnapshotFacts::hard_limit, "The effective snap-max-hard-limit.");
  add("ashlar_snapshot_newest_timestamp_seconds", &SnapshotFacts::newest_s,
      "When the newest snapshot was taken; 0 if there is none.");
  add("ashlar_snapshot_schedule_interval_seconds", &SnapshotFacts::interval_s,
      "The interval of the volume's schedule; 0 if there is none.");
}

}  // namespace ashlar::glusterd
