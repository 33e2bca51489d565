// Finds out whether a self-heal daemon still reaches a brick. See docs/internals/spares.md.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "core/graph.h"

namespace ashlar {

/// Checks that the brick behind the translator `leaf` is unreachable. Returns {is_replaceable,
/// obstacle}. Suspends.
/// errors  noent: the graph has no such leaf
Result<nlohmann::json> check_lost_brick(Graph& graph, const nlohmann::json& question);

}  // namespace ashlar
