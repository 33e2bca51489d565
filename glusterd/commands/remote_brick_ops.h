// Remote brick operations: work that a node does on its own bricks for a command that another node
// coordinates. See docs/internals/pool-commands.md.
#pragma once

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

/// Executes a request from Bricks::run_on_peers(). brick_action lists the actions. Suspends.
cli_protocol::Reply serve_remote_brick_op(Services& services, const cli_protocol::Request& request);

}  // namespace ashlar::glusterd
