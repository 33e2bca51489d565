// Random changes to the tree of a volume, and a description of that tree for comparisons.
#pragma once

#include <map>
#include <string>

#include "core/graph.h"
#include "core/runtime/random_stream.h"

namespace ashlar::sim {

/// Makes one change through the client. It may fail, because names and bricks come and go. Suspends.
void change_tree(Graph& client, RandomStream& random);

/// For each path outside /.georep, all that geo-replication preserves. Suspends.
Result<std::map<std::string, std::string>> describe_tree(Graph& client);

}  // namespace ashlar::sim
