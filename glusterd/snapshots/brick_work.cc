// Carries out the deletions and restores that the configuration lists for local bricks.
#include "glusterd/snapshots/brick_work.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "glusterd/commands/new_replicas.h"
#include "glusterd/services/brick_directory.h"
#include "glusterd/snapshots/brick_copies.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/snapshot_bricks.h"
#include "glusterd/store/file_ops.h"
#include "protocol/snapshot.h"
#include "volfiles/graph_builder.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

constexpr Nanos brick_work_retry = std::chrono::seconds(5);

/// The brick gets the volume's new id last, so that id marks a finished restore. `volume` is the
/// current definition, whose id a brick also gets from reset-brick. Blocks.
/// errors  the directory is not the brick that the restore is meant for
Outcome<bool> has_finished_restore(const Snapshot& snapshot, Volume volume, const Brick& brick) {
  volume.transport = VolumeTransport::tcp;  // only the directory is to be checked
  for (const Gfid& id : {Gfid(volume.id), snapshot.id_after_restore}) {
    volume.id = id;
    if (check_brick_start(volume, brick, false)) return true;
  }
  volume.id = snapshot.id_before_restore;
  TRY_VOID(check_brick_start(volume, brick, false));
  return false;
}

/// Returns false if the brick has no copy, but its set may have. Blocks.
Outcome<bool> restore_own_copy(const Snapshot& snapshot, const Brick& brick) {
  if (!has_captured(snapshot, brick)) return false;
  const Result<Void> restored = capture::restore_brick(brick.path, snapshot.id);
  if (restored) return true;
  if (restored.error() == Errno::noent && geometry_of(snapshot.origin, brick).is_redundant())
    return false;
  return refuse(restored.error());
}

}  // namespace

void SnapshotBrickWork::reconcile() {
  const ClusterState& state = cluster_.state();
  for (const SnapshotPhase phase : {SnapshotPhase::restoring, SnapshotPhase::deleting})
    for (const Snapshot& snapshot : state.snapshot_catalog.list) {
      if (snapshot.phase != phase) continue;
      for (const Brick& brick : involved_bricks(snapshot))
        if (snapshot.pending_bricks.contains(brick_name(brick))) start_pending(snapshot, brick);
    }
  for (const auto& [name, record] : state.volumes) {
    const Gfid restored = record.volume.restored_from;
    if (restored.is_null()) continue;
    for (const Brick& brick : bricks_.local_bricks(record.volume)) {
      if (workers_[brick_name(brick)].cleaned_up == restored ||
          state.snapshot_catalog.pending_restore(name, brick) != nullptr)
        continue;
      start(brick, [this, brick, restored]() -> Outcome<Void> {
        TRY_VOID(or_refuse(offload([&] { return capture::remove_replaced(brick.path); })));
        workers_[brick_name(brick)].cleaned_up = restored;
        return Void{};
      });
    }
  }
}

void SnapshotBrickWork::start_pending(const Snapshot& snapshot, const Brick& brick) {
  const ClusterState& state = cluster_.state();
  const bool restores = snapshot.phase == SnapshotPhase::restoring && is_in_volume(snapshot, brick);
  if (!bricks_.is_local(brick)) {
    // A node that has left the pool will never report.
    if (!restores && std::ranges::find(state.peers, brick.node, &Peer::uuid) == state.peers.end())
      start(brick, [this, snapshot, brick] { return report_done(snapshot, brick); });
  } else if (!restores) {
    start(brick, [this, snapshot, brick] { return remove(snapshot, brick); });
  } else if (state.snapshot_catalog.pending_restore(snapshot.origin.name, brick) == &snapshot) {
    start(brick, [this, snapshot, brick] { return restore(snapshot, brick); });
  }
}

void SnapshotBrickWork::start(const Brick& brick, std::function<Outcome<Void>()> work) {
  Worker& worker = workers_[brick_name(brick)];
  if (nursery_.is_closing() || lane_.now() < worker.next) return;
  worker.next = never;
  nursery_.spawn([this, &worker, name = brick_name(brick), run = std::move(work)] {
    const Outcome<Void> done = run();
    const std::string failure = done ? "" : done.error().text;
    if (!done && failure != worker.failure)
      log_.error("brick {} cannot delete or restore a snapshot: {}; retrying", name, failure);
    worker.failure = failure;
    worker.next = done ? Nanos{} : lane_.now() + brick_work_retry;
    reconcile();
  });
}

bool SnapshotBrickWork::is_in_volume(const Snapshot& snapshot, const Brick& brick) const {
  const VolumeRecord* record = cluster_.state().find(snapshot.origin.name);
  const Brick* now = record == nullptr ? nullptr : find_brick(record->volume, brick_name(brick));
  // The volume may have been deleted, and another created with the same name and bricks.
  return now != nullptr && now->node == brick.node &&
         (snapshot.phase != SnapshotPhase::restoring || !record->volume.restored_from.is_null());
}

Outcome<Void> SnapshotBrickWork::restore(const Snapshot& snapshot, const Brick& brick) {
  TRY(const VolumeRecord* record, cluster_.state().get(snapshot.origin.name));
  const Volume volume = record->volume;
  processes_.reconcile();  // stops the snapshot's processes
  // A node that missed `volume stop` still runs the brick and the self-heal daemon.
  bricks_.interrupt(volume, brick);
  if (std::exchange(workers_[brick_name(brick)].begun, snapshot.id) != snapshot.id)
    self_heal_.restart(volume.name);
  TRY(const bool is_finished,
      offload([&] { return has_finished_restore(snapshot, volume, brick); }));
  if (!is_finished) {
    TRY(const bool had_copy, offload([&] { return restore_own_copy(snapshot, brick); }));
    TRY_VOID(had_copy ? blame_if_stale(bricks_, snapshot, volume, brick)
                      : prepare_refill(snapshot, volume, brick));
    TRY_VOID(offload([&] {
      return claim_brick_directory(brick, snapshot.id_after_restore, volume.xattr_form, true);
    }));
  }
  TRY_VOID(or_refuse(offload([&] { return DiskOps().sync_directory(brick.path); })));
  Outcome<Void> done = remove(snapshot, brick);
  bricks_.follow({volume.name});
  return done;
}

/// Makes a brick without a copy an empty member of its set, as replace-brick does. Until then it
/// has the volume's old id, so no client or self-heal daemon can see its newer files.
Outcome<Void> SnapshotBrickWork::prepare_refill(const Snapshot& snapshot, const Volume& volume,
                                                const Brick& brick) {
  const auto supersedes = [&](const Snapshot& other) {
    return other.id != snapshot.id && other.phase == SnapshotPhase::restoring &&
           other.origin.name == volume.name && other.pending_bricks.contains(brick_name(brick));
  };
  // The brick stays stopped, and a later restore replaces its content.
  if (std::ranges::any_of(cluster_.state().snapshot_catalog.list, supersedes)) return Void{};
  TRY(const std::vector<Brick> sources, await_restored_peers(volume, brick));
  const bool is_replicated = geometry_of(volume, brick).type == VolumeType::replicate;
  const Blame blame{.counters = {"trusted.afr." + leaf_name(volume, brick)},
                    .is_granular = is_enabled(volume, "cluster.granular-entry-heal")};
  if (is_replicated) TRY_VOID(blame_on(bricks_, volume, sources, blame));
  log_.warning("brick {} lacks snapshot {}, so it is emptied, and self-heal fills it",
               brick_name(brick), snapshot.name);
  return offload([&]() -> Outcome<Void> {
    TRY_VOID(or_refuse(capture::empty_brick(brick.path, snapshot.id)));
    if (!is_replicated) return Void{};
    TRY_VOID(set_dirty_xattr(brick));
    return add_pending_xattrs(brick, blame.counters, blame.is_granular);
  });
}

/// Returns the reachable bricks of the set that have finished all restores, once they are enough.
Outcome<std::vector<Brick>> SnapshotBrickWork::await_restored_peers(const Volume& volume,
                                                                    const Brick& brick) {
  const std::span<const Brick> set = set_containing(volume, brick);
  const auto is_source = [&](const Brick& one) {
    return !bricks_.reachable_bricks(volume, brick_name(one)).empty() &&
           cluster_.state().snapshot_catalog.pending_restore(volume.name, one) == nullptr;
  };
  const Nanos deadline = lane_.now() + std::chrono::seconds(30);
  while (!are_enough_bricks(volume, set, is_source))
    if (lane_.now() >= deadline ||
        this_fiber::sleep_for(std::chrono::milliseconds(20)) == Wake::canceled)
      return refuse(
          "it lacks the snapshot, and too few other bricks of its set have restored theirs; start "
          "their nodes");
  std::vector<Brick> sources(set.begin(), set.end());
  std::erase_if(sources, std::not_fn(is_source));
  return sources;
}

Outcome<Void> SnapshotBrickWork::remove(const Snapshot& snapshot, const Brick& brick) {
  processes_.reconcile();  // stops the snapshot's processes
  // A brick that is not running does not capture.
  const Result<nlohmann::json> aborted =
      nodes_.send_local(snapshot, brick, capture::requests::abort);
  if (!aborted && aborted.error() != Errno::notconn) return refuse(aborted.error());
  Brick copy = brick;
  copy.path = snapshot_directory(snapshot, brick);
  const ServiceNames names = names_of_brick(settings_, snapshot.origin, copy);
  const std::filesystem::path healer =
      names_of_healer(settings_, snapshot_volume_name(snapshot)).pid_file;
  const bool must_exist = is_in_volume(snapshot, brick);
  TRY_VOID(offload([&]() -> Outcome<Void> {
    if (must_exist && !has_volume_id(brick.path))
      return refuse(fmt::format("{} is not a brick; check that its disk is mounted", brick.path));
    if (const Result<Void> removed = capture::remove_copy(copy.path); !removed) {
      if (must_exist) return refuse(removed.error());
      log_.warning("cannot remove {} from a former brick: {}", copy.path,
                   describe(removed.error()));
    }
    std::error_code ignored;  // a snapshot that was never active has neither
    std::filesystem::remove(names.log_file, ignored);
    std::filesystem::remove(healer.parent_path(), ignored);
    return Void{};
  }));
  return report_done(snapshot, brick);
}

Outcome<Void> SnapshotBrickWork::report_done(const Snapshot& snapshot, const Brick& brick) {
  TRY_VOID(cluster_.commit(FinishSnapshotBricks{.id = snapshot.id, .bricks = {brick_name(brick)}}));
  return Void{};
}

std::string SnapshotBrickWork::failure_of(const Brick& brick) const {
  const auto found = workers_.find(brick_name(brick));
  return found == workers_.end() ? "" : found->second.failure;
}

}  // namespace ashlar::glusterd
