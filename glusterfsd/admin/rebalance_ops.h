// The rebalance process's side of `volume rebalance` and `volume remove-brick`.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "core/graph.h"

namespace ashlar {

/// Executes glusterd's request `{"action":"rebalance", "op":"status"}`, or "stop", "pause" or
/// "resume"; see docs/internals/cli-protocol.md. Suspends.
/// cost    0 round trips
/// errors  opnotsupp: the graph has no cluster/distribute
Result<nlohmann::json> answer_rebalance_question(Graph& graph, const nlohmann::json& question);

}  // namespace ashlar
