// Explains why a mount or a libgfapi program cannot start.
#pragma once

#include "core/graph.h"

namespace ashlar {

/// Appends a line to the error for each brick that the graph does not reach, with its host, its
/// port and the reason. Suspends for up to a second.
Error with_unreachable_bricks(Error error, Graph& graph);

}  // namespace ashlar
