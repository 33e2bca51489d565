// Decides which snapshots a new one displaces: by the retention rules of the volume's schedule, and
// by auto-delete.
#pragma once

#include <string_view>
#include <vector>

#include "glusterd/state/state.h"

namespace ashlar::glusterd {

/// The keys of SnapshotSchedule::keep, in the order in which they are shown.
inline constexpr std::string_view retention_rules[] = {"last", "hourly", "daily", "weekly",
                                                       "monthly"};

/// Returns the ids of the snapshots to delete when the capture `fresh` completes. A rule such as
/// "daily 7" keeps the newest scheduled snapshot of each of the last 7 days that have one. Periods
/// are in UTC, and weeks begin on Monday.
std::vector<Gfid> expired_snapshots(const ClusterState& state, const Snapshot& fresh);

/// For callers that may take snapshots, but not delete those of others.
/// errors  auto-delete would delete the volume's oldest snapshot after one more
Outcome<Void> check_room_for_snapshot(const ClusterState& state, const std::string& volume);

}  // namespace ashlar::glusterd
