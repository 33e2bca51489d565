// The table of brick ports, and the probe for a free port.
#include "glusterd/services/portmap.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>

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

std::optional<std::uint16_t> free_port(std::uint16_t first, std::uint16_t last, std::uint64_t start,
                                       const std::vector<std::uint16_t>& taken) {
  const std::uint32_t count = static_cast<std::uint32_t>(last) - first + 1;
  for (std::uint32_t i = 0; i < count; ++i) {
    const auto port = static_cast<std::uint16_t>(first + (start + i) % count);
    if (std::ranges::find(taken, port) == taken.end() && is_bindable(port)) return port;
  }
  return std::nullopt;
}

}  // namespace ashlar::glusterd
