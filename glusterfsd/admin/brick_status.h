// A process's reply to the detailed forms of `volume status`.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "core/graph.h"

namespace ashlar {

/// Returns the field that `volume status VOLUME WHAT` adds to this process's Node
/// (docs/internals/cli-protocol.md).
/// errors  opnotsupp: `what` is unknown
Result<nlohmann::json> brick_status(Graph& graph, const std::string& what);

/// Returns the status `client-list`, in which `is_silent` marks the clients that do not answer.
/// Suspends.
/// errors  timedout: the disk is stalled
Result<nlohmann::json> checked_client_list(Graph& graph);

}  // namespace ashlar
