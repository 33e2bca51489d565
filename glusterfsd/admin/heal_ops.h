// The self-heal daemon's side of `volume heal`.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "core/graph.h"

namespace ashlar {

/// Executes glusterd's request `{"action":"heal", "op":n}`; see docs/internals/cli-protocol.md.
/// Suspends.
/// cost    for op 3: 1 + 3 (index) round trips for each brick, and 2 for each index entry
/// errors  opnotsupp: the operation is unknown, or the graph is neither replicated nor dispersed
Result<nlohmann::json> answer_heal_question(Graph& graph, const nlohmann::json& question);

/// Returns {sets}, with the progress of each set, or null if its bricks do not answer. Suspends.
Result<nlohmann::json> report_heal_progress(Graph& graph, const nlohmann::json& question);

}  // namespace ashlar
