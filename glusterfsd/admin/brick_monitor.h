// A brick's replies to the questions that glusterd asks for health reports and metrics.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "core/graph.h"
#include "core/result.h"

namespace ashlar {

/// Answers the question `what`. Suspends.
/// traffic  replies at once with the brick's Traffic
/// disk     replies when the disk has served a read and the file system accepts changes, which may
///          be never. It changes nothing.
/// errors   io: the disk has failed · inval: an unknown question · opnotsupp: no debug/io-stats
Result<nlohmann::json> answer_monitor_question(Graph& graph, const std::string& directory,
                                               const std::string& what);

}  // namespace ashlar
