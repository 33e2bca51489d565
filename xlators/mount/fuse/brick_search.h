// Finds the objects that the file handles of an NFS server refer to, by asking all bricks.
#pragma once

#include <cstdint>

#include "core/graph.h"

namespace ashlar::fuse {

/// Returns the gfid with this short form (protocol/names/short_gfid.h). A stale brick may have
/// supplied it, so only a lookup proves that the object exists. Suspends.
/// errors  stale: no object has it · those of the bricks, if too few have answered to prove that
/// cost    1 round trip to all bricks; 3 or 4 if there is no such object
Result<Gfid> complete_gfid(Graph& graph, const Call& call, std::uint64_t short_form);

/// Returns the parent of a directory other than the root. Suspends.
/// errors  as complete_gfid()
/// cost    2 round trips
Result<Gfid> find_parent(Graph& graph, const Call& call, const InodePtr& directory);

/// Fails if the bricks are known to be unable to complete gfids. Suspends.
Result<Void> check_bricks_complete_gfids(Graph& graph);

}  // namespace ashlar::fuse
