#include "rpc/transport/local_ports.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <string>

#include "core/text/text_parts.h"

namespace ashlar {
namespace {

using Rule = TransportOptions::LocalPort;

/// Returns the ranges of ports that the administrator keeps from automatic use.
std::vector<std::pair<int, int>> reserved_ports() {
  std::vector<std::pair<int, int>> ranges;
  std::ifstream file("/proc/sys/net/ipv4/ip_local_reserved_ports");
  for (std::string part; std::getline(file, part, ',');) {
    std::string_view rest = part;
    int low = 0;
    if (!take_number(rest, low)) continue;
    int high = low;
    if (rest.starts_with('-')) take_number(rest = rest.substr(1), high);
    ranges.emplace_back(low, high);
  }
  return ranges;
}

bool share_port(const Descriptor& socket, bool is_shared) {
  const int value = is_shared ? 1 : 0;
  return ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &value, sizeof value) == 0;
}

}  // namespace

// Services rarely listen at the highest ports of each range, so those come first, in a random
// order. Their number is a power of two, so any odd step reaches all of them.
LocalPorts::LocalPorts(Lane& lane, Rule rule) : is_privileged_(rule == Rule::privileged) {
  if (rule == Rule::any) return;
  reserved_ = reserved_ports();
  limit_ = is_privileged_ ? IPPORT_RESERVED : 49152;
  shuffled_ = is_privileged_ ? 512 : 16384;
  first_ = static_cast<int>(lane.random() % static_cast<unsigned>(shuffled_));
  step_ = static_cast<int>(lane.random() % static_cast<unsigned>(shuffled_)) | 1;
}

bool LocalPorts::bind_next(const Descriptor& socket, SocketAddress address) {
  has_shared_port_ = is_privileged_ && share_port(socket, true);
  while (tried_ < limit_ - 1) {
    const int tried = tried_++;
    const int port =
        limit_ - 1 - (tried < shuffled_ ? (first_ + tried * step_) % shuffled_ : tried);
    const auto is_reserved = [&](auto range) {
      return range.first <= port && port <= range.second;
    };
    if (std::ranges::any_of(reserved_, is_reserved)) continue;
    address.set_port(static_cast<std::uint16_t>(port));
    if (::bind(socket.get(), address.get(), address.size) == 0) return true;
    if (errno != EADDRINUSE) break;
  }
  if (std::exchange(has_shared_port_, false)) share_port(socket, false);
  return false;
}

}  // namespace ashlar
