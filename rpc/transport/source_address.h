// Connects from a chosen address of this host.
#pragma once

#include <memory>
#include <string>

#include "rpc/transport/transport.h"

namespace ashlar {

/// As connect_socket for a TCP endpoint, but the connection comes from an address of `source_host`.
/// The kernel chooses the address if that host has none in the family of the peer. Suspends.
/// errors  as connect_socket · addrnotavail: this host does not have the address
Result<std::unique_ptr<Transport>> connect_socket_from(Lane& lane, const std::string& source_host,
                                                       const Endpoint& endpoint,
                                                       const TransportOptions& options);

}  // namespace ashlar
