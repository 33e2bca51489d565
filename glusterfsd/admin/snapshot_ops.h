// Answers the requests of protocol/snapshot.h on a brick's control socket.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "core/graph.h"

namespace ashlar {

/// Suspends. errors  again: the brick is unverified · those of storage/posix, which name the cause
Result<nlohmann::json> answer_snapshot_question(Graph& graph, const nlohmann::json& question);

}  // namespace ashlar
