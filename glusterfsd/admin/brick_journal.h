// glusterd's request for the state of a brick's change journal.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "core/graph.h"

namespace ashlar {

/// Returns the counters of docs/internals/change-journal.md. errors  nodata: the journal is off
Result<nlohmann::json> journal_status(Graph& graph);

}  // namespace ashlar
