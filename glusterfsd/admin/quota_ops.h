// Answers glusterd's questions about quota on a brick.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "core/graph.h"

namespace ashlar {

/// The field `request` selects the question. Suspends.
///
/// | request | fields        | reply                                                |
/// |---------|---------------|------------------------------------------------------|
/// | resolve | names         | the gfid of each path, and the path of each gfid     |
/// | xattrs  | names, xattrs | for each gfid, the two numbers in each of the xattrs |
///
/// These replies leave out the directories that this brick does not have. A path that is not a
/// directory has the null gfid. For the other requests, see protocol/quota_keys.h.
Result<nlohmann::json> answer_quota_question(Graph& graph, const nlohmann::json& question);

}  // namespace ashlar
