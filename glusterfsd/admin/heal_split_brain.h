// The self-heal daemon's side of `volume heal VOLUME split-brain`.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "core/graph.h"
#include "protocol/heal.h"

namespace ashlar {

/// Resolves split brains by the policy `op`. The request's `file` is "/path/in/volume" or
/// "gfid:UUID". Without a file, every entry in the source brick's index is resolved. The source is
/// brick `child` of replica set `group`. Returns `{"files":[{name, failure?}, ...]}`. Suspends.
/// cost    a lookup for each path component, and an inspection and a heal for each file
/// errors  noent: no replica set has the file · inval: no such replica set or brick
Result<nlohmann::json> resolve_split_brain(Graph& graph, HealOp op, const nlohmann::json& question);

}  // namespace ashlar
