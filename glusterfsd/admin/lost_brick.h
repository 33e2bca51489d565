// Decides, in a self-heal daemon, whether a set can do without one of its bricks. See
// docs/internals/spares.md.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "core/graph.h"

namespace ashlar {

/// Checks that the brick behind the translator `leaf` is unreachable. With `inspects_files`, also
/// checks that no other brick of its set lacks a change. Returns {is_replaceable, obstacle}.
/// Suspends.
/// errors  noent: the graph has no such leaf · those of the other bricks
/// cost    with `inspects_files`, 1 round trip for each object in the set's heal indices
Result<nlohmann::json> check_lost_brick(Graph& graph, const nlohmann::json& question);

/// Checks that no other brick of the set of `leaves` lacks a change, so that a snapshot can do
/// without these. They may still serve clients. Returns {obstacle}, which is empty if none does.
/// Errors and cost are those of check_lost_brick(). Suspends.
Result<nlohmann::json> check_remaining_bricks(Graph& graph, const nlohmann::json& question);

}  // namespace ashlar
