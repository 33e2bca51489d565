// Operations of the command line in a pool: which node carries them out, and what others add.
#pragma once

#include <optional>

#include "glusterd/commands/operation.h"

namespace ashlar::glusterd {

/// Has another node carry the operation out when it is that node's: rebalancing belongs to the node
/// of the volume's first brick, healing to one that has bricks of the volume. Nothing: it is for
/// this node. Suspends.
std::optional<cli_protocol::Reply> forward(Services& services,
                                           const cli_protocol::Request& request);

/// Gives the nodes in a report of a rebalance the names that they have here: "localhost" comes last.
void name_rebalancing_nodes(const Services& services, const cli_protocol::Request& request,
                            cli_protocol::Reply& reply);

/// Adds what the other nodes that can be reached say to the same request. Suspends.
void aggregate_peer_replies(Services& services, const cli_protocol::Request& request,
                            cli_protocol::Reply& reply);

}  // namespace ashlar::glusterd
