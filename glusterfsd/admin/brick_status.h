#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "core/graph.h"

namespace ashlar {

/// The field of `volume status V WHAT` for this process (`docs/internals/cli-protocol.md`, Node).
/// errors  inval: no such `what`
Result<nlohmann::json> brick_status(Graph& graph, const std::string& what);

}  // namespace ashlar
