// Finds and describes the snapshots that a request selects: the pool's own, and the records of
// those that GlusterFS took.
#pragma once

#include <optional>
#include <vector>

#include "glusterd/commands/services.h"
#include "glusterd/store/snapshot_records.h"

namespace ashlar::glusterd {

struct SelectedSnapshot {
  SnapshotRecord record;
  std::optional<Snapshot> own;  // empty for a snapshot of GlusterFS
};

/// The snapshot `name`, those of `volume`, or all if both are empty, oldest first. Suspends.
/// errors  the snapshot or the volume does not exist
Outcome<std::vector<SelectedSnapshot>> select_snapshots(Services& services, const std::string& name,
                                                        const std::string& volume);

/// The snapshot's entry in the reply to snapshot-list.
nlohmann::json snapshot_json(const ClusterState& state, const SelectedSnapshot& snapshot);

}  // namespace ashlar::glusterd
