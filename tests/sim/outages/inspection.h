// Reads a whole volume through a client, and compares it with what the volume has promised.
#pragma once

#include <string>

#include "tests/sim/outages/promised_tree.h"
#include "tests/sim/session.h"

namespace ashlar::sim {

/// Notes each broken promise in the trace, and updates `tree.paths`. Suspends.
/// occasion   ends each message, as in "after a power loss"
/// is_healed  what the client sees is final, and even files that need not exist must be readable
void inspect_tree(Session& session, PromisedTree& tree, Trace& trace, const std::string& occasion,
                  bool is_healed);

}  // namespace ashlar::sim
