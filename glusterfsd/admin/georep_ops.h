// Answers glusterd's request for the status of a geo-replication worker.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "core/graph.h"

namespace ashlar {

/// The worker is the top of the graph. The request also renews its lease.
Result<nlohmann::json> answer_georep_question(Graph& graph);

}  // namespace ashlar
