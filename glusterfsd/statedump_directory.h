// Chooses the directory for the statedumps of a brick, mount or daemon.
#pragma once

#include <string>

#include "core/graph.h"

namespace ashlar {

/// The option statedump-path of the graph's protocol/server, or else the default directory, which
/// this creates if necessary. Suspends.
std::string statedump_directory(const GraphSpec& spec);

}  // namespace ashlar
