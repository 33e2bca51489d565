// Checks the snapshots and their schedules, and presents them as metrics and in the console.
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "glusterd/commands/reporting.h"
#include "glusterd/snapshots/snapshots.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/snapshot_bricks.h"

namespace ashlar::glusterd {
namespace {

void check_snapshot_schedule(Services& services, const Volume& volume,
                             const SnapshotSchedule& schedule, Findings& findings) {
  const std::int64_t now_s = services.lane.wall_time().sec;
  const std::string failure = services.feature<Snapshots>().captures.schedule_failure(volume.name);
  const bool is_late = schedule.last_run_s > 0 && schedule.is_due(now_s - schedule.interval_s);
  if (schedule.last_run_s > now_s + schedule.interval_s)
    findings.problem(
        coded("snapshot-overdue"),
        fmt::format("the last scheduled snapshot of volume {} is dated in the future", volume.name),
        "Correct the nodes' clocks, and set the schedule again");
  else if (volume.status == VolumeStatus::started &&
           (is_late || (schedule.is_due(now_s) && !failure.empty())))
    findings.problem(coded("snapshot-overdue"),
                     fmt::format("the scheduled snapshot of volume {} is overdue{}{}", volume.name,
                                 failure.empty() ? "" : ": ", failure),
                     "glusterd retries every minute. The node of the volume's first brick logs the "
                     "cause");
}

void check_snapshot_brick(Services& services, const Snapshot& snapshot, const Brick& brick,
                          Findings& findings) {
  if (snapshot.pending_bricks.contains(brick_name(brick))) {
    const std::string failure = services.feature<Snapshots>().brick_work.failure_of(brick);
    if (failure.empty()) return;
    const bool restores = snapshot.phase == SnapshotPhase::restoring;
    findings.problem(coded("snapshot-stuck"),
                     fmt::format("brick {} cannot {} snapshot {}: {}", brick_name(brick),
                                 restores ? "restore" : "delete", snapshot.name, failure),
                     "glusterd retries. If the disk is lost, replace the brick");
    return;
  }
  if (snapshot.phase == SnapshotPhase::complete &&
      snapshot.stale_bricks.contains(brick_name(brick)))
    findings.warning(
        coded("snapshot-degraded"),
        fmt::format("snapshot {} was taken before the heal of brick {} had ended, so it has less "
                    "redundancy than the volume",
                    snapshot.name, brick_name(brick)),
        fmt::format("Run 'gluster snapshot activate {}', and self-heal completes the brick's copy. "
                    "If you no longer need its files, take a new snapshot and delete this one",
                    snapshot.name));
  const RestartFacts restarts =
      services.feature<Snapshots>().processes.status(snapshot, brick).restarts;
  if (restarts.keeps_crashing()) {
    findings.warning(coded("snapshot-not-served"),
                     fmt::format("the brick of snapshot {} on {} {}", snapshot.name,
                                 brick_name(brick), restarts.crash_text()),
                     RestartFacts::crash_remedy(brick.host));
  } else if (!restarts.failure.empty()) {
    findings.warning(coded("snapshot-not-served"),
                     fmt::format("brick {} does not serve snapshot {}: {}", brick_name(brick),
                                 snapshot.name, restarts.failure),
                     "A brick that was replaced lacks the older snapshots. Delete them when you no "
                     "longer need them");
  }
}

/// A brick of a clone stays behind when the brick around it is removed or replaced.
void check_clone_places(Services& services, const Volume& clone, Findings& findings) {
  for (const Brick& brick : services.bricks.local_bricks(clone)) {
    const std::size_t end = brick.path.rfind("/.glusterfs/clones/");
    const Volume inner{.name = "", .bricks = {brick}};
    const auto contains_it = [&](const auto& one) {
      return is_stored_in(inner, one.second.volume);
    };
    if (end == std::string::npos ||
        std::ranges::any_of(services.cluster.state().volumes, contains_it))
      continue;
    findings.warning(coded("clone-in-old-brick"),
                     fmt::format("{}:{} is no longer a brick, but contains a brick of the clone {}",
                                 brick.host, brick.path.substr(0, end), clone.name),
                     "Move the clone's brick or delete the clone before you erase that directory");
  }
}

struct SnapshotFacts {
  std::string volume;
  std::uint64_t complete = 0, active = 0, unfinished = 0, hard_limit = 0;
  std::uint64_t newest_s = 0, interval_s = 0;
};

/// One entry for each volume that has snapshots or a schedule.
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

}  // namespace

void Snapshots::collect(Services& services, NodeFacts& facts) {
  for (const Snapshot& snapshot : services.cluster.state().snapshot_catalog.list) {
    const SnapshotCaptures::Progress* progress = captures.progress_of(snapshot.id);
    if (progress == nullptr || progress->is_done) continue;
    const std::uint64_t permille =
        progress->files_estimate == 0 ? 0 : 1000 * progress->files / progress->files_estimate;
    facts.walks.push_back({snapshot.origin.name, snapshot.is_clone() ? "clone" : "snapshot",
                           std::min<std::uint64_t>(permille, 990), progress->seconds_left});
  }
}

void Snapshots::check(Services& services, const NodeFacts&, Findings& all) {
  const ClusterState& state = services.cluster.state();
  const SnapshotCatalog& catalog = state.snapshot_catalog;
  for (const auto& [name, record] : state.volumes) {
    Findings findings = all.about(name);
    check_clone_places(services, record.volume, findings);
  }
  if (catalog.list.empty() && catalog.schedules.empty()) return;
  const SnapshotSettings settings(state.options);
  for (const auto& [name, record] : state.volumes) {
    Findings findings = all.about(name);
    if (const auto schedule = catalog.schedules.find(name); schedule != catalog.schedules.end())
      check_snapshot_schedule(services, record.volume, schedule->second, findings);
    if (snapshot_count(state, name) >= settings.hard_limit_of(record.volume))
      findings.warning(coded("snapshot-limit"),
                       fmt::format("volume {} has reached its snap-max-hard-limit", name),
                       "Delete snapshots, or raise the limit with 'gluster snapshot config'");
  }
  for (const Snapshot& snapshot : catalog.list) {
    Findings findings = all.about(snapshot.origin.name);
    for (const Brick& brick : involved_bricks(snapshot))
      if (services.bricks.is_local(brick))
        check_snapshot_brick(services, snapshot, brick, findings);
  }
  all.otherwise_good("snapshots", "no schedule is overdue, and no snapshot has failed here");
}

// All nodes report the same values.
void Snapshots::add_metrics(Services&, const NodeFacts&, MetricsText& out) const {
  const std::vector<SnapshotFacts> volumes = snapshot_facts(cluster_.state());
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

Outcome<Json> Snapshots::volume_section(Services& services, const VolumeRecord& record) {
  const Json args = {{"volname", record.volume.name}, {"name", ""}};
  TRY(const Json listed, listed_by(services, cli_protocol::op::snapshot_list, args));
  TRY(const Json scheduled, listed_by(services, cli_protocol::op::snapshot_schedules, args));
  Json snapshots = Json::array();
  for (const Json& one : list_in(listed, "snapshots"))
    snapshots.push_back(with_members(one, {"name", "description", "created", "is_active"}));
  const std::vector<Json> schedules = list_in(scheduled, "schedules");
  return Json{{"list", std::move(snapshots)},
              {"limit", number_in(listed, "hard_limit")},
              {"schedule", schedules.empty() ? Json() : schedules.front()}};
}

}  // namespace ashlar::glusterd
