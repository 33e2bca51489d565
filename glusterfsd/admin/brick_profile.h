// A brick's replies to `volume profile` and `volume top`.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "core/graph.h"

namespace ashlar {

/// Returns this brick's Profile (docs/internals/cli-protocol.md), without its name.
/// question  `info` (all, incremental, cumulative or clear) and `peek`
/// errors    opnotsupp: the graph has no debug/io-stats
Result<nlohmann::json> brick_profile(Graph& graph, const nlohmann::json& question);

/// Returns this brick's Top, without its name. If a block size is given, it also measures the read
/// or write throughput of the brick's file system. Suspends.
/// directory  the brick's directory
/// question   `what`, `list_count`, `block_size` and `block_count`
/// errors     as brick_profile · errno of the file system during the measurement
Result<nlohmann::json> brick_top_lists(Graph& graph, const std::string& directory,
                                       const nlohmann::json& question);

}  // namespace ashlar
