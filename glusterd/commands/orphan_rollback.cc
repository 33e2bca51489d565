// The delayed checks that stop orphaned bricks and release orphaned brick directories.
#include "glusterd/commands/orphan_rollback.h"

#include "glusterd/pool/longest_pause.h"

namespace ashlar::glusterd {
namespace {

// If `volume start` takes longer, bricks that started early are stopped, and start again when the
// command commits.
constexpr Nanos bricks_wait = longest_pause + std::chrono::seconds(15);
// Longer than any command takes from claiming its first directory to its commit.
constexpr Nanos directories_wait = std::chrono::minutes(4);

}  // namespace

void OrphanRollback::schedule_brick_check(const Volume& volume, const std::vector<Brick>& bricks) {
  nursery_.spawn([this, volume, bricks] {
    if (this_fiber::sleep_for(bricks_wait) == Wake::canceled) return;
    const VolumeRecord* record = cluster_.state().find(volume.name);
    if (record != nullptr && record->volume.status == VolumeStatus::started) return;
    log_.warning(
        "the start of volume {} was not committed within a minute; stopping its bricks on this "
        "node",
        volume.name);
    const Shield shield;
    bricks_.stop_unwanted(volume, bricks);
    bricks_.follow({volume.name});  // the volume may have been started meanwhile
  });
}

void OrphanRollback::schedule_directory_check(const Gfid& volume_id) {
  nursery_.spawn([this, volume_id] {
    for (;;) {
      const std::uint64_t generation = offload([&] { return journal_.generation(volume_id); });
      if (this_fiber::sleep_for(directories_wait) == Wake::canceled) return;
      if (!pool_.has_majority()) continue;  // this node may lack the latest changes
      const ClusterState state = cluster_.state();
      if (offload([&] { return journal_.resolve(volume_id, state, generation); })) return;
    }
  });
}

void OrphanRollback::recover() {
  const ClusterState state = cluster_.state();
  const bool is_alone = pool_.reachable().empty();
  const std::vector<Gfid> unresolved = offload([&] { return journal_.unresolved(); });
  for (const Gfid& id : unresolved) {
    if (is_alone) {
      offload([&] { journal_.resolve(id, state, journal_.generation(id)); });
    } else {
      schedule_directory_check(id);
    }
  }
}

}  // namespace ashlar::glusterd
