#pragma once

#include <nlohmann/json_fwd.hpp>

#include "core/graph.h"

namespace ashlar {

/// What glusterd asks of a self-heal daemon: `{"action":"heal", "op":n}`, see
/// `docs/internals/cli-protocol.md`. Suspends.
/// cost    op 3: for each brick 1 + 3 (index) round trips and 2 for each object in an index
/// errors  opnotsupp: an operation that is not built · what a graph without copies says
Result<nlohmann::json> answer_heal_question(Graph& graph, const nlohmann::json& question);

}  // namespace ashlar
