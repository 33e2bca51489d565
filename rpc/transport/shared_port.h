// Listens at a port that a successor can take over without a gap.
#pragma once

#include "rpc/transport/transport.h"

namespace ashlar {

/// As listen_transport, but a TCP port may have several such listeners of one user (SO_REUSEPORT).
/// The kernel gives each new connection to one of them.
Result<std::unique_ptr<Listener>> listen_at_shared_port(Lane& lane, const Endpoint& endpoint,
                                                        const TransportOptions& options);

}  // namespace ashlar
