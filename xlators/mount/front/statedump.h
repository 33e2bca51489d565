// The statedump of a process that runs a graph.
#pragma once

#include <functional>
#include <string>

#include "core/graph.h"

namespace ashlar::front {

/// Writes the state of this process and its graph to DIRECTORY/PREFIX.PID.dump.SECONDS. `more` adds
/// the sections of the layer above the graph. DIRECTORY/glusterdump.options can name another
/// directory. Suspends.
/// errors  as open(2), with the path
Result<Void> write_statedump(const std::string& directory, const std::string& prefix, Graph& graph,
                             const std::function<void(StateDump&)>& more);

}  // namespace ashlar::front
