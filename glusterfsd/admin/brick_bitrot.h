// The requests of `gluster volume bitrot` to a brick.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "core/graph.h"

namespace ashlar {

/// Serves the actions status, damage (status and the damaged files), scrub, and accept with `path`.
/// See docs/internals/checksums.md. Suspends.
Result<nlohmann::json> answer_bitrot_question(Graph& graph, const nlohmann::json& question);

}  // namespace ashlar
