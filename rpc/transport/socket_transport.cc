// Connecting and listening over tcp and unix sockets, on a RealLane.
#include <fcntl.h>
#include <fmt/format.h>
#include <netinet/tcp.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <vector>

#include "core/runtime/real_lane.h"
#include "rpc/transport/local_ports.h"
#include "rpc/transport/own_names.h"
#include "rpc/transport/peer_user.h"
#include "rpc/transport/shared_port.h"
#include "rpc/transport/socket_address.h"
#include "rpc/transport/socket_stream.h"
#include "rpc/transport/source_address.h"

namespace ashlar {
namespace {

std::unexpected<Error> socket_failed(Errno code, const char* what, const Endpoint& endpoint) {
  return fail(code, "transport", fmt::format("cannot {} {}", what, describe(endpoint)));
}

template <class T>
void set_option(const Descriptor& socket, int level, int name, T value) {
  // Tuning only: a socket that refuses it works all the same.
  [[maybe_unused]] const int done = ::setsockopt(socket.get(), level, name, &value, sizeof value);
}

/// TCP counts its timeout from the last packet that has arrived, and notices the end of an outage
/// only at its next probe or retransmission. Both gaps must be small compared to the timeout.
void tolerate_outage(const Descriptor& socket, const TransportOptions& options) {
  constexpr int tcp_rto_max_ms = 44;  // TCP_RTO_MAX_MS, since Linux 6.15
  constexpr int gap_s_max = 120, probes_max = 127;
  const int gap_s = std::clamp(options.outage_s / 10, 1, gap_s_max);
  const int probes = options.outage_s / std::max(options.keepalive_interval_s, 1) + 1;
  set_option(socket, IPPROTO_TCP, tcp_rto_max_ms, gap_s * 1000);
  set_option(socket, IPPROTO_TCP, TCP_KEEPIDLE, std::min(options.keepalive_idle_s, gap_s));
  set_option(socket, IPPROTO_TCP, TCP_KEEPCNT,
             std::min(std::max(options.keepalive_count, probes), probes_max));
}

void tune(const Descriptor& socket, int family, const TransportOptions& options) {
  if (options.window_bytes > 0) {
    set_option(socket, SOL_SOCKET, SO_SNDBUF, options.window_bytes);
    set_option(socket, SOL_SOCKET, SO_RCVBUF, options.window_bytes);
  }
  if (family == AF_UNIX) return;
  set_option(socket, IPPROTO_TCP, TCP_NODELAY, 1);
  if (options.keepalive) {
    set_option(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
    set_option(socket, IPPROTO_TCP, TCP_KEEPIDLE, options.keepalive_idle_s);
    set_option(socket, IPPROTO_TCP, TCP_KEEPINTVL, options.keepalive_interval_s);
    set_option(socket, IPPROTO_TCP, TCP_KEEPCNT, options.keepalive_count);
  }
  if (options.outage_s > 0) tolerate_outage(socket, options);
  if (options.user_timeout_s > 0)
    set_option(socket, IPPROTO_TCP, TCP_USER_TIMEOUT,
               static_cast<unsigned>(options.user_timeout_s) * 1000u);
}

class SocketListener final : public Listener {
 public:
  SocketListener(RealLane& lane, Descriptor socket, Endpoint endpoint,
                 const TransportOptions& options)
      : Listener(std::move(endpoint)),
        lane_(lane),
        options_(options),
        socket_(std::move(socket)),
        watch_(lane, socket_.get()),
        file_inode_(inode_at_path()) {}
  // Another process may have bound a socket of its own to the path.
  ~SocketListener() override {
    if (file_inode_ != 0 && inode_at_path() == file_inode_) ::unlink(endpoint_.path.c_str());
  }

  Result<std::unique_ptr<Transport>> accept() override {
    for (;;) {
      SocketAddress address;
      Descriptor taken(
          ::accept4(socket_.get(), address.get(), &address.size, SOCK_NONBLOCK | SOCK_CLOEXEC));
      if (taken) {
        tune(taken, address.storage.ss_family, options_);
        PeerAddress peer = peer_address(address);
        if (address.storage.ss_family == AF_UNIX || options_.identifies_tcp_peers) {
          const std::optional<uid_t> user = peer_user(taken);
          peer.is_privileged = user && (*user == 0 || *user == ::geteuid());
        }
        return std::make_unique<SocketStream>(lane_, std::move(taken), std::move(peer),
                                              SocketStream::Side::accepting);
      }
      const int problem = errno_now();
      if (problem == EINTR || problem == ECONNABORTED) continue;
      if (problem != EAGAIN)
        return socket_failed(static_cast<Errno>(problem), "accept a connection at", endpoint_);
      if (watch_.wait_readable() == Wake::canceled) return fail(Errno::canceled, "transport");
    }
  }

 private:
  /// Returns 0 if there is no file.
  ino_t inode_at_path() const {
    struct stat status{};
    const bool has_file = endpoint_.kind == Endpoint::Kind::unix_socket &&
                          ::lstat(endpoint_.path.c_str(), &status) == 0;
    return has_file ? status.st_ino : 0;
  }

  RealLane& lane_;
  const TransportOptions options_;
  Descriptor socket_;
  FdWatch watch_;
  const ino_t file_inode_;
};

/// Binds an outgoing socket to the first of `sources` that has its family, if there is one.
Errno bind_source(const Descriptor& socket, int family, const std::vector<SocketAddress>& sources,
                  LocalPorts& ports) {
  if (family == AF_UNIX) return Errno::ok;
  for (const SocketAddress& source : sources) {
    if (source.storage.ss_family != family) continue;
    if (ports.bind_next(socket, source)) return Errno::ok;
    set_option(socket, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1);
    return ::bind(socket.get(), source.get(), source.size) == 0 ? Errno::ok : last_errno();
  }
  SocketAddress any;
  any.storage.ss_family = static_cast<sa_family_t>(family);
  any.size = family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
  ports.bind_next(socket, any);
  return Errno::ok;
}

/// Returns a socket that is connected, or is connecting.
Result<Descriptor> begin_connecting(Lane& lane, const Endpoint& endpoint,
                                    const SocketAddress& address,
                                    const std::vector<SocketAddress>& sources,
                                    const TransportOptions& options) {
  const int family = address.storage.ss_family;
  for (LocalPorts ports(lane, options.local_port);;) {
    Descriptor socket(::socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!socket) return socket_failed(last_errno(), "make a socket for", endpoint);
    tune(socket, family, options);
    if (const Errno code = bind_source(socket, family, sources, ports); code != Errno::ok)
      return socket_failed(code, "bind the socket for", endpoint);
    if (::connect(socket.get(), address.get(), address.size) == 0 || errno == EINPROGRESS)
      return socket;
    // Another connection from a shared port has this destination.
    if (errno != EADDRNOTAVAIL || !ports.has_shared_port())
      return socket_failed(last_errno(), "connect to", endpoint);
  }
}

Result<std::unique_ptr<Transport>> connect_one(RealLane& lane, const Endpoint& endpoint,
                                               const SocketAddress& address,
                                               const std::vector<SocketAddress>& sources,
                                               const TransportOptions& options) {
  TRY(Descriptor socket, begin_connecting(lane, endpoint, address, sources, options));
  if (SocketAddress at_once; ::getpeername(socket.get(), at_once.get(), &at_once.size) != 0) {
    FdWatch watch(lane, socket.get());
    const Nanos deadline = lane.now() + options.connect_timeout;
    for (;;) {
      int error = 0;
      socklen_t size = sizeof error;
      ::getsockopt(socket.get(), SOL_SOCKET, SO_ERROR, &error, &size);
      if (error != 0) return socket_failed(static_cast<Errno>(error), "connect to", endpoint);
      SocketAddress peer;
      if (::getpeername(socket.get(), peer.get(), &peer.size) == 0) break;
      const Wake wake = watch.wait_writable(deadline);
      if (wake == Wake::canceled) return fail(Errno::canceled, "transport");
      if (wake == Wake::timed_out) return socket_failed(Errno::timedout, "connect to", endpoint);
    }
  }
  return std::make_unique<SocketStream>(lane, std::move(socket), peer_address(address),
                                        SocketStream::Side::connecting);
}

/// Replaces a translated name of this node with its local host. Suspends.
Endpoint without_own_name(Endpoint endpoint) {
  if (endpoint.kind != Endpoint::Kind::tcp) return endpoint;
  offload_brief([&] {
    std::ifstream file(own_names::usual_path);
    for (std::string name, local; file >> name >> local;) {
      if (::strcasecmp(name.c_str(), endpoint.host.c_str()) != 0) continue;
      endpoint.host = local;
      return;
    }
  });
  return endpoint;
}

Result<Descriptor> bind_and_listen(const Endpoint& endpoint, const SocketAddress& address,
                                   const TransportOptions& options, bool shares_port) {
  const int family = address.storage.ss_family;
  Descriptor socket(::socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!socket) return socket_failed(last_errno(), "make a socket for", endpoint);
  if (family == AF_UNIX) {
    ::unlink(endpoint.path.c_str());  // left by a process that did not exit cleanly
    // bind() gives the file this mode less the umask, so it is never more open than wanted.
    if (::fchmod(socket.get(), options.socket_mode) != 0)
      return socket_failed(last_errno(), "set the mode of", endpoint);
  } else {
    set_option(socket, SOL_SOCKET, SO_REUSEADDR, 1);
    if (shares_port) set_option(socket, SOL_SOCKET, SO_REUSEPORT, 1);
  }
  if (family == AF_INET6) set_option(socket, IPPROTO_IPV6, IPV6_V6ONLY, 0);
  if (::bind(socket.get(), address.get(), address.size) != 0)
    return socket_failed(last_errno(), "listen at", endpoint);
  if (::listen(socket.get(), options.listen_backlog) != 0)
    return socket_failed(last_errno(), "listen at", endpoint);
  return socket;
}

Result<std::unique_ptr<Listener>> make_listener(Lane& lane, const Endpoint& endpoint,
                                                const TransportOptions& options, bool shares_port) {
  auto* real = dynamic_cast<RealLane*>(&lane);
  if (!real) return fail(Errno::opnotsupp, "transport", "sockets need a RealLane");
  AddressFamily family = options.family;
  // Without a family, one IPv6 socket would take IPv4 too, but not where IPv6 is switched off.
  if (family == AddressFamily::any && endpoint.host.empty()) family = AddressFamily::inet;
  TRY(const std::vector<SocketAddress> addresses, resolve(endpoint, family, true));
  Result<Descriptor> socket = fail(Errno::noent, "transport", "no address to listen at");
  for (const SocketAddress& address : addresses) {
    socket = bind_and_listen(endpoint, address, options, shares_port);
    if (socket) break;
  }
  if (!socket) return std::unexpected(socket.error());
  Endpoint bound = endpoint;
  if (endpoint.kind == Endpoint::Kind::tcp) {
    SocketAddress local;
    ::getsockname(socket->get(), local.get(), &local.size);
    bound.port = local.port();
  }
  return std::make_unique<SocketListener>(*real, *std::move(socket), std::move(bound), options);
}

}  // namespace

Result<std::unique_ptr<Transport>> connect_socket(Lane& lane, const Endpoint& endpoint,
                                                  const TransportOptions& options) {
  return connect_socket_from(lane, "", endpoint, options);
}

Result<std::unique_ptr<Transport>> connect_socket_from(Lane& lane, const std::string& source_host,
                                                       const Endpoint& endpoint,
                                                       const TransportOptions& options) {
  auto* real = dynamic_cast<RealLane*>(&lane);
  if (!real) return fail(Errno::opnotsupp, "transport", "sockets need a RealLane");
  std::vector<SocketAddress> sources;
  if (!source_host.empty()) {
    TRY(sources, resolve(Endpoint::tcp(source_host, 0), AddressFamily::any, true));
  }
  TRY(const std::vector<SocketAddress> addresses,
      resolve_peer(without_own_name(endpoint), options.family));
  Result<std::unique_ptr<Transport>> outcome = socket_failed(Errno::noent, "resolve", endpoint);
  for (const SocketAddress& address : addresses) {
    outcome = connect_one(*real, endpoint, address, sources, options);
    if (outcome || outcome.error() == Errno::canceled) break;
  }
  return outcome;
}

Result<std::unique_ptr<Listener>> listen_socket(Lane& lane, const Endpoint& endpoint,
                                                const TransportOptions& options) {
  return make_listener(lane, endpoint, options, false);
}

Result<std::unique_ptr<Listener>> listen_at_shared_port(Lane& lane, const Endpoint& endpoint,
                                                        const TransportOptions& options) {
  if (endpoint.kind != Endpoint::Kind::tcp) return listen_transport(lane, endpoint, options);
  return make_listener(lane, endpoint, options, true);
}

}  // namespace ashlar
