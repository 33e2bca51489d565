// What one node of the pool does to its bricks because a command on another node needs it.
#pragma once

#include "glusterd/commands/operation.h"

namespace ashlar::glusterd {

/// Carries out what Bricks::run_on_peers() sends. `action` in the arguments:
///   check, start, stop, online, ask   as the functions of Bricks
///   take    prepares and marks directories for new bricks, and gives the bricks with their facts
///   dirty   marks them as copies to be filled
///   blame   has them blame copies that are new; `counters`, `is_granular`
///   marked  whether the first one belongs to a volume
///   sharded whether any of them has pieces of sharded files
///   keep, undo  ends what take has begun
/// Suspends.
cli_protocol::Reply serve_remote_brick_op(Services& services, const cli_protocol::Request& request);

}  // namespace ashlar::glusterd
