// Resolves host names and formats socket addresses.
#include "rpc/transport/socket_address.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netdb.h>
#include <sys/un.h>

#include <cstring>

namespace ashlar {

namespace {

int family_number(AddressFamily family) {
  if (family == AddressFamily::inet) return AF_INET;
  return family == AddressFamily::inet6 ? AF_INET6 : AF_UNSPEC;
}

}  // namespace

bool SocketAddress::is_loopback() const {
  if (storage.ss_family == AF_INET) {
    const auto& in = reinterpret_cast<const sockaddr_in&>(storage);
    return ntohl(in.sin_addr.s_addr) >> 24 == 127;
  }
  if (storage.ss_family != AF_INET6) return false;
  const auto& in6 = reinterpret_cast<const sockaddr_in6&>(storage);
  return IN6_IS_ADDR_LOOPBACK(&in6.sin6_addr);
}

PeerAddress peer_address(const SocketAddress& address) {
  PeerAddress peer;
  if (address.storage.ss_family == AF_UNIX) {
    peer.text = "unix";
    return peer;
  }
  char host[INET6_ADDRSTRLEN] = {};
  if (address.storage.ss_family == AF_INET) {
    const auto& in = reinterpret_cast<const sockaddr_in&>(address.storage);
    ::inet_ntop(AF_INET, &in.sin_addr, host, sizeof host);
    peer.port = address.port();
  } else {
    const auto& in6 = reinterpret_cast<const sockaddr_in6&>(address.storage);
    if (IN6_IS_ADDR_V4MAPPED(&in6.sin6_addr))
      ::inet_ntop(AF_INET, in6.sin6_addr.s6_addr + 12, host, sizeof host);
    else
      ::inet_ntop(AF_INET6, &in6.sin6_addr, host, sizeof host);
    peer.port = address.port();
  }
  peer.host = host;
  peer.text = fmt::format("{}:{}", peer.host, peer.port);
  return peer;
}

Result<std::vector<SocketAddress>> resolve(const Endpoint& endpoint, AddressFamily family,
                                           bool passive) {
  std::vector<SocketAddress> found;
  if (endpoint.kind == Endpoint::Kind::unix_socket) {
    SocketAddress address;
    auto& un = reinterpret_cast<sockaddr_un&>(address.storage);
    if (endpoint.path.empty() || endpoint.path.size() >= sizeof un.sun_path)
      return fail(Errno::nametoolong, "transport",
                  fmt::format("socket path '{}' must have 1 to 107 bytes", endpoint.path));
    un.sun_family = AF_UNIX;
    std::memcpy(un.sun_path, endpoint.path.c_str(), endpoint.path.size() + 1);
    address.size = sizeof(sockaddr_un);
    found.push_back(address);
    return found;
  }
  addrinfo hints{};
  hints.ai_family = family_number(family);
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICSERV | (passive ? AI_PASSIVE : 0);
  const std::string service = std::to_string(endpoint.port);
  const int error = offload([&] {
    addrinfo* list = nullptr;
    const char* host = endpoint.host.empty() ? nullptr : endpoint.host.c_str();
    const int code = ::getaddrinfo(host, service.c_str(), &hints, &list);
    for (addrinfo* one = list; one; one = one->ai_next) {
      SocketAddress address;
      std::memcpy(&address.storage, one->ai_addr, one->ai_addrlen);
      address.size = one->ai_addrlen;
      found.push_back(address);
    }
    if (list) ::freeaddrinfo(list);
    return code;
  });
  if (error != 0)
    return fail(Errno::noent, "transport",
                fmt::format("host {} has no address: {}", endpoint.host, ::gai_strerror(error)));
  return found;
}

// Volumes use the family "inet" by default. If the name has no address of the given family, use the
// other one.
Result<std::vector<SocketAddress>> resolve_peer(const Endpoint& endpoint, AddressFamily family) {
  Result<std::vector<SocketAddress>> found = resolve(endpoint, family, false);
  if (found || family == AddressFamily::any) return found;
  return resolve(endpoint, AddressFamily::any, false);
}

}  // namespace ashlar
