// Reads the heal indices of a volume's bricks through the self-heal daemon's graph.
#pragma once

#include <vector>

#include "core/graph.h"

namespace ashlar {

/// A call with the special pid of GlusterFS's heal tool.
inline Call heal_tool_call() { return {.pid = pids::heal_info}; }

/// Reads an xattr through `xlator`. Suspends.
/// cost    1 round trip
/// errors  those of getxattr
Result<Dict> get_xattr(Xlator& xlator, const InodePtr& inode, std::string_view name,
                       const Dict& xdata = {});

/// Returns the replicate or disperse subvolumes of a self-heal daemon's graph.
/// errors  opnotsupp: a subvolume has another type
Result<std::vector<Xlator*>> replica_sets(Graph& graph);

/// Returns the distinct gfids in the three index directories of the brick behind `leaf`, sorted.
/// Suspends.
/// cost    3 round trips for each directory, and 1 for each further 64 KiB of entries
/// errors  those of the brick
Result<std::vector<Gfid>> indexed_objects(Graph& graph, Xlator& leaf);

}  // namespace ashlar
