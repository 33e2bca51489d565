// The requests of `gluster volume bitrot` to a brick. See docs/internals/checksums.md.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "core/graph.h"

namespace ashlar {

/// Returns the scrubber's counters and, for the action "damage", the damaged files. Suspends.
Result<nlohmann::json> bitrot_status(Graph& graph, const nlohmann::json& question);
/// Returns {is_started}, which is false if a scrub is already running. Suspends.
Result<nlohmann::json> start_scrub(Graph& graph, const nlohmann::json& question);
/// Accepts the contents of `path`, which may also be a gfid. Returns {is_accepted}, which is false
/// if the brick has no such damaged file. Suspends.
Result<nlohmann::json> accept_damage(Graph& graph, const nlohmann::json& question);

}  // namespace ashlar
