#pragma once

#include <nlohmann/json_fwd.hpp>

#include "core/graph.h"

namespace ashlar {

/// What glusterd asks of a rebalance process: `{"action":"rebalance", "op":"status"}`, or "stop",
/// see `docs/internals/cli-protocol.md`. Suspends; cost 0 round trips
/// errors  opnotsupp: the process does not rebalance
Result<nlohmann::json> answer_rebalance_question(Graph& graph, const nlohmann::json& question);

}  // namespace ashlar
