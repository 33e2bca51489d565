#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "core/graph.h"

namespace ashlar {

/// What `volume profile V info` shows of this brick (`docs/internals/cli-protocol.md`, Profile without
/// name). question  info: all, incremental, cumulative, clear · peek
/// errors  opnotsupp: the graph counts nothing
Result<nlohmann::json> brick_profile(Graph& graph, const nlohmann::json& question);

/// What `volume top` shows of this brick (Top without name). With block sizes it measures how fast
/// the brick's file system reads or writes. Suspends.
/// directory  of the brick      question  what, list_count, block_size, block_count
/// errors  as brick_profile; of the measuring: those of the file system
Result<nlohmann::json> brick_top_lists(Graph& graph, const std::string& directory,
                                       const nlohmann::json& question);

}  // namespace ashlar
