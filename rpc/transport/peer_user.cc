// TCP has no SO_PEERCRED, but when both ends are on one host the kernel can look up the other
// socket by its addresses. A port below 1024 would not do as proof: bricks and daemons connect
// from high ports, and container runtimes let any user bind low ones.
#include "rpc/transport/peer_user.h"

#include <fmt/format.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>

#include <array>
#include <cstring>
#include <fstream>
#include <sstream>

namespace ashlar {
namespace {

/// One end of a TCP connection. An IPv4 address has the IPv4-mapped form, because the two ends of
/// a connection may be sockets of different families.
struct TcpEnd {
  std::array<std::uint32_t, 4> words{};  ///< In network byte order.
  std::uint16_t port = 0;
  std::uint32_t interface = 0;  ///< Of a link-local address.

  explicit TcpEnd(const SocketAddress& address) : port(address.port()) {
    if (address.storage.ss_family == AF_INET) {
      const auto& in = reinterpret_cast<const sockaddr_in&>(address.storage);
      words = {0, 0, htonl(0xffff), in.sin_addr.s_addr};
    } else {
      const auto& in6 = reinterpret_cast<const sockaddr_in6&>(address.storage);
      std::memcpy(words.data(), &in6.sin6_addr, sizeof words);
      interface = in6.sin6_scope_id;
    }
  }
  bool is_ipv4() const { return words[0] == 0 && words[1] == 0 && words[2] == htonl(0xffff); }
  std::span<const std::uint32_t> address(bool as_ipv4) const {
    return std::span(words).last(as_ipv4 ? 1 : 4);
  }
  /// As /proc/net/tcp or /proc/net/tcp6 prints it.
  std::string proc_text(bool as_ipv4) const {
    std::string text;
    for (const std::uint32_t word : address(as_ipv4)) text += fmt::format("{:08X}", word);
    return fmt::format("{}:{:04X}", text, port);
  }
};

/// A socket that its process has closed remains without an inode, and is then shown as root's.
bool is_in_use(unsigned state, std::uint64_t inode) {
  return state == TCP_ESTABLISHED && inode != 0;
}

/// The kernel's record of the socket that receives what `to` sends to `from`.
std::optional<inet_diag_msg> ask_sock_diag(const TcpEnd& from, const TcpEnd& to) {
  struct {
    nlmsghdr header;
    inet_diag_req_v2 body;
  } request{};
  request.header.nlmsg_len = sizeof request;
  request.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.header.nlmsg_flags = NLM_F_REQUEST;
  const bool is_ipv4 = from.is_ipv4();
  request.body.sdiag_family = is_ipv4 ? AF_INET : AF_INET6;
  request.body.sdiag_protocol = IPPROTO_TCP;
  request.body.idiag_states = ~0u;
  inet_diag_sockid& id = request.body.id;
  std::ranges::copy(from.address(is_ipv4), id.idiag_src);
  std::ranges::copy(to.address(is_ipv4), id.idiag_dst);
  id.idiag_sport = htons(from.port);
  id.idiag_dport = htons(to.port);
  id.idiag_if = from.interface;
  id.idiag_cookie[0] = id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;

  const Descriptor kernel(::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG));
  if (!kernel || ::send(kernel.get(), &request, sizeof request, 0) < 0) return {};
  struct {
    nlmsghdr header;
    inet_diag_msg body;
  } reply{};
  // The kernel has answered when send() returns. Attributes after the fixed part are cut off.
  const ssize_t got = ::recv(kernel.get(), &reply, sizeof reply, MSG_DONTWAIT);
  if (got != static_cast<ssize_t>(sizeof reply) || reply.header.nlmsg_type != SOCK_DIAG_BY_FAMILY)
    return {};
  return reply.body;
}

/// Only an address of this host can be bound.
bool is_address_of_this_host(SocketAddress address) {
  address.set_port(0);
  const Descriptor probe(::socket(address.storage.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  return probe && ::bind(probe.get(), address.get(), address.size) == 0;
}

std::optional<uid_t> tcp_peer_user(const SocketAddress& here, const SocketAddress& there) {
  if (const auto found = ask_sock_diag(TcpEnd(there), TcpEnd(here))) {
    if (!is_in_use(found->idiag_state, found->idiag_inode)) return {};
    return found->idiag_uid;
  }
  // A kernel without sock_diag does not find this end either.
  if (ask_sock_diag(TcpEnd(here), TcpEnd(there)) || !is_address_of_this_host(there)) return {};
  return offload([&] { return tcp_owner_in_proc(there, here); });
}

}  // namespace

std::optional<uid_t> tcp_owner_in_proc(const SocketAddress& from, const SocketAddress& to) {
  for (const bool as_ipv4 : {true, false}) {
    if (as_ipv4 && !TcpEnd(from).is_ipv4()) continue;
    const std::string ends =
        fmt::format(": {} {} ", TcpEnd(from).proc_text(as_ipv4), TcpEnd(to).proc_text(as_ipv4));
    std::ifstream table(as_ipv4 ? "/proc/net/tcp" : "/proc/net/tcp6");
    for (std::string line; std::getline(table, line);) {
      const std::size_t at = line.find(ends);
      if (at == std::string::npos) continue;
      std::istringstream fields(line.substr(at + ends.size()));
      unsigned state = 0;
      uid_t user = 0;
      std::uint64_t inode = 0;
      std::string queues, timer, retransmits, probes;
      fields >> std::hex >> state >> queues >> timer >> retransmits >> std::dec >> user >> probes >>
          inode;
      if (fields && is_in_use(state, inode)) return user;
    }
  }
  return {};
}

std::optional<uid_t> peer_user(const Descriptor& connected) {
  SocketAddress here, there;
  if (::getsockname(connected.get(), here.get(), &here.size) != 0) return {};
  if (here.storage.ss_family == AF_UNIX) {
    ucred peer{};
    socklen_t size = sizeof peer;
    if (::getsockopt(connected.get(), SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) return {};
    return peer.uid;
  }
  if (::getpeername(connected.get(), there.get(), &there.size) != 0) return {};
  const std::optional<uid_t> user = tcp_peer_user(here, there);
  // If the connection was reset meanwhile, its addresses may already belong to another one.
  if (::getpeername(connected.get(), there.get(), &there.size) != 0) return {};
  return user;
}

}  // namespace ashlar
