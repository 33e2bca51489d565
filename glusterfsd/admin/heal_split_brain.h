#pragma once

#include <nlohmann/json_fwd.hpp>

#include "core/graph.h"
#include "protocol/heal.h"

namespace ashlar {

/// Ends split brains as the operator says: of `file` ("/path/in/volume" or "gfid:UUID"), or,
/// without one, of all objects that the index of the source brick names. The brick is the
/// `child`-th of the `group`-th replica group. Answers `{"files":[{name, failure?}, ...]}`. cost a
/// lookup for each part of the path, a look and a heal for each object. Suspends. errors  noent,
/// telling the file: it is nowhere · inval: no such group or brick
Result<nlohmann::json> resolve_split_brain(Graph& graph, HealOp op, const nlohmann::json& question);

}  // namespace ashlar
