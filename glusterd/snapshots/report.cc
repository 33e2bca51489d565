// Doctor checks of snapshots: overdue schedules, limits, and local bricks that fail to serve,
// delete or restore one.
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "glusterd/doctor/checks.h"
#include "glusterd/state/snapshot_bricks.h"

namespace ashlar::glusterd {
namespace {

void check_snapshot_schedule(Services& services, const Volume& volume,
                             const SnapshotSchedule& schedule, Findings& findings) {
  const std::int64_t now_s = services.lane.wall_time().sec;
  const std::string failure = services.snapshots.captures.schedule_failure(volume.name);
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
    const std::string failure = services.snapshots.brick_work.failure_of(brick);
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
                    "Or take a new snapshot and delete this one",
                    snapshot.name));
  const RestartFacts restarts = services.snapshots.processes.status(snapshot, brick).restarts;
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

}  // namespace

void check_snapshots(Services& services, Findings& all) {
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

}  // namespace ashlar::glusterd
