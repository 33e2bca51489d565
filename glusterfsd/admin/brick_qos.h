// Reports the counters of a brick's quality-of-service rules to glusterd.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "core/graph.h"

namespace ashlar {

/// Returns {time_us, rules: {SUBJECT: {requests, bytes, delayed}}}.
Result<nlohmann::json> brick_qos_counters(Graph& graph, const nlohmann::json& question);

}  // namespace ashlar
