// Routes CLI operations in a pool: forwards an operation to the node that must execute it, and
// aggregates the replies of peers. See docs/internals/pool-commands.md.
#pragma once

#include <optional>

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

/// Forwards the operation if another node must execute it. The node of a volume's first brick
/// coordinates its rebalance, heal commands need a node with bricks of the volume, and the leader
/// edits auth.allow. Returns nothing if this node should execute the operation. Suspends.
std::optional<cli_protocol::Reply> forward(Services& services,
                                           const cli_protocol::Request& request);

/// Replaces the UUIDs in a rebalance report by this node's names for them. "localhost" comes last.
void name_rebalancing_nodes(const Services& services, const cli_protocol::Request& request,
                            cli_protocol::Reply& reply);

/// For status, heal and log rotate, sends the request to the connected peers and merges their
/// replies into `reply`. Suspends.
void aggregate_peer_replies(Services& services, const cli_protocol::Request& request,
                            cli_protocol::Reply& reply);

}  // namespace ashlar::glusterd
