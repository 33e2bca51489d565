// The table of brick ports, and the probe for a free port.
#include "glusterd/services/portmap.h"

#include <fmt/format.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>

namespace ashlar::glusterd {
namespace {

// Bricks listen on all addresses, so the port must be free on all of them.
bool is_bindable(std::uint16_t port) {
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return false;
  const int on = 1;
  ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  const bool is_free = ::bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0;
  ::close(fd);
  return is_free;
}

}  // namespace

// The claim is a name in the abstract namespace of unix sockets, which has the same scope as ports.
// If this process may not have such a socket, the lease is only a probe.
std::optional<PortLease> lease_port(std::uint16_t port) {
  if (!is_bindable(port)) return std::nullopt;
  Descriptor claim(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  const std::string name = fmt::format("glusterd-port-{}", port);
  name.copy(address.sun_path + 1, name.size());
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());
  if (::bind(claim.get(), reinterpret_cast<const sockaddr*>(&address), size) != 0 &&
      errno == EADDRINUSE)
    return std::nullopt;
  return PortLease{.port = port, .claim = std::move(claim)};
}

void Portmap::sign_in(Owner owner, const std::string& brick, std::uint16_t port, std::int32_t pid) {
  entries_[brick] = Entry{owner, port, pid};
}

bool Portmap::sign_out(const std::string& brick) { return entries_.erase(brick) > 0; }

void Portmap::connection_lost(Owner owner) {
  std::erase_if(entries_, [&](const auto& entry) { return entry.second.owner == owner; });
}

std::optional<std::uint16_t> Portmap::port_of(const std::string& brick) const {
  const auto found = entries_.find(brick);
  if (found == entries_.end()) return std::nullopt;
  return found->second.port;
}

std::vector<std::uint16_t> Portmap::ports() const {
  std::vector<std::uint16_t> ports;
  for (const auto& [brick, entry] : entries_) ports.push_back(entry.port);
  return ports;
}

Result<PortLease> Portmap::lease(std::uint16_t first, std::uint16_t last,
                                 std::uint16_t preferred) const {
  // A registered port is not always bound, because RDMA has ports of its own.
  const std::vector<std::uint16_t> registered = ports();
  const std::vector<std::uint16_t> kept = kept_ ? kept_() : std::vector<std::uint16_t>();
  const auto try_port = [&](std::uint32_t port, bool may_be_kept) -> std::optional<PortLease> {
    if (port < first || port > last || port == 0 || std::ranges::count(registered, port) > 0 ||
        (!may_be_kept && std::ranges::count(kept, port) > 0))
      return std::nullopt;
    return lease_port(static_cast<std::uint16_t>(port));
  };
  if (std::optional<PortLease> found = try_port(preferred, false)) return *std::move(found);
  for (const bool may_be_kept : {false, true})
    for (std::uint32_t port = first; port <= last; ++port)
      if (std::optional<PortLease> found = try_port(port, may_be_kept)) return *std::move(found);
  return fail(Errno::addrinuse, "glusterd",
              fmt::format("no free port from {} to {}; widen base-port and max-port", first, last));
}

}  // namespace ashlar::glusterd
