// The indices of a volume's bricks, as the heal tool reads them.
#pragma once

#include <vector>

#include "core/graph.h"

namespace ashlar {

/// As whom the heal tool asks.
inline Call heal_tool_call() { return {.pid = pids::heal_info}; }

/// cost  1 round trip. Suspends. errors  what `xlator` says
Result<Dict> get_xattr(Xlator& xlator, const InodePtr& inode, std::string_view name,
                       const Dict& xdata = {});

/// The replica groups of a heal daemon's graph.
/// errors  opnotsupp: a group of another kind
Result<std::vector<Xlator*>> replica_sets(Graph& graph);

/// The objects that the index of the brick behind `leaf` names in any of its three directories,
/// each once; the first 50,000 of each. cost  3 round trips for each directory. Suspends.
/// errors  the brick's
Result<std::vector<Gfid>> indexed_objects(Graph& graph, Xlator& leaf);

}  // namespace ashlar
