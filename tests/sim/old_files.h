// A power loss after changes of old files only.
#pragma once

#include <set>
#include <string>

#include "tests/sim/cluster.h"

namespace ashlar::sim {

/// Creates files, lets them grow old, and changes each in one way. One brick of each group then
/// loses power, and the copies must be equal after heal. The directory of the files does not
/// change, so recovery finds them only by their own entries in the index of recent changes. Returns
/// the paths that it has created. No other fault may be active. Suspends.
std::set<std::string> lose_changes_of_old_files(Cluster& cluster);

/// Creates files, lets a checkpoint make them durable, and overwrites them. All bricks then lose
/// power, and each file must have its old or its new content. No other fault may be active.
/// Suspends.
void lose_overwrites_of_old_fragments(Cluster& cluster);

/// Overwrites old files whose handles share a directory, and cuts the power of all bricks before
/// anything syncs them. The data can survive without the files' entries in the index of recent
/// changes, and the copies must still be equal after heal. No other fault may be active. Suspends.
void lose_entries_of_overwritten_files(Cluster& cluster);

}  // namespace ashlar::sim
