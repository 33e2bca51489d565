// Socket addresses and name resolution.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

#include <vector>

#include "rpc/transport/transport.h"

namespace ashlar {

/// A socket address of any family.
struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t size = sizeof(sockaddr_storage);
  sockaddr* get() { return reinterpret_cast<sockaddr*>(&storage); }
  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
  /// Of inet and inet6, which have it at the same place.
  std::uint16_t port() const {
    return ntohs(reinterpret_cast<const sockaddr_in&>(storage).sin_port);
  }
  void set_port(std::uint16_t port) {
    reinterpret_cast<sockaddr_in&>(storage).sin_port = htons(port);
  }
  bool is_loopback() const;
};

PeerAddress peer_address(const SocketAddress& address);

/// Addresses of the endpoint, in the order in which to try them. `passive`: to listen at. Suspends
/// (pool).
/// errors  noent: the host has none · nametoolong: the path of a unix socket
Result<std::vector<SocketAddress>> resolve(const Endpoint& endpoint, AddressFamily family,
                                           bool passive);

/// Addresses to connect to: of the family, or, where the host has none of it, of the other one.
/// Suspends.
/// errors  as resolve
Result<std::vector<SocketAddress>> resolve_peer(const Endpoint& endpoint, AddressFamily family);

}  // namespace ashlar
