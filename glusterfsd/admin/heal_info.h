// The self-heal daemon's answer to `volume heal VOLUME info`.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string_view>

#include "core/graph.h"

namespace ashlar {

/// Counts the pending heals of each brick exactly, and lists as many as fit into one reply.
/// Suspends.
/// listed  which entries to list: "all", "split-brain" or "none"
/// cost    one inspection for each distinct entry of a subvolume, and 1 round trip for each path
Result<nlohmann::json> heal_info(Graph& graph, std::string_view listed);

/// The `status` member that reports a brick's error to glusterd.
nlohmann::json brick_status_json(const Error& error);

}  // namespace ashlar
