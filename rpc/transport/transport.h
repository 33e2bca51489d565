// The byte-stream interface below RPC, and the functions that connect and listen.
#pragma once

#include <sys/uio.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "core/iobuf.h"
#include "core/lane.h"
#include "core/result.h"
#include "rpc/codec/messages.h"

namespace ashlar {

/// Where to connect to or to listen at.
/// tcp   host (name or address) and port; an empty host when listening means every address
/// unix  path of the socket, at most 107 bytes
/// sim   `host` is a name in the lane's SimNetwork (rpc/transport/sim.h)
/// rdma  as tcp, but the address must be one of an RDMA device: 127.0.0.1 never is
struct Endpoint {
  enum class Kind : std::uint8_t { tcp, unix_socket, sim, rdma };
  Kind kind = Kind::tcp;
  std::string host = {};
  std::uint16_t port = 0;
  std::string path = {};

  static Endpoint tcp(std::string host, std::uint16_t port) {
    return {.kind = Kind::tcp, .host = std::move(host), .port = port};
  }
  static Endpoint unix_socket(std::string path) {
    return {.kind = Kind::unix_socket, .path = std::move(path)};
  }
  static Endpoint rdma(std::string host, std::uint16_t port) {
    return {.kind = Kind::rdma, .host = std::move(host), .port = port};
  }
  static Endpoint sim(std::string name) { return {.kind = Kind::sim, .host = std::move(name)}; }
};

/// "host:port", "rdma:host:port", the path, or "sim:name".
std::string describe(const Endpoint& endpoint);

enum class AddressFamily : std::uint8_t { any, inet, inet6 };

class ShmBorrower;
class ShmLender;
class TlsCredentials;
class TransferIo;

/// The other end of a connection.
struct PeerAddress {
  std::string host;        ///< Numeric address; empty for unix sockets.
  std::uint16_t port = 0;  ///< 0 for unix sockets.
  std::string text;        ///< For logs: "10.0.0.1:49151".
  /// Of an accepted connection: according to the kernel, the peer is a process on this host that
  /// runs as root or as the same user as this process.
  bool is_privileged = false;
  /// With TLS: the common name in the certificate that the peer has shown to be its own.
  std::optional<std::string> certified_name = {};
};

/// How sockets are set up.
struct TransportOptions {
  AddressFamily family = AddressFamily::any;
  bool keepalive = true;
  int keepalive_idle_s = 20;
  int keepalive_interval_s = 2;
  int keepalive_count = 9;
  int user_timeout_s = 42;  ///< TCP_USER_TIMEOUT; 0 leaves the system's.
  /// Keepalive probes and retransmissions are frequent enough for the connection to survive an
  /// outage of almost this length. 0 leaves their timing as it is.
  int outage_s = 0;
  int window_bytes = 0;  ///< Socket buffers; 0 leaves the system's.
  int listen_backlog = 1024;
  /// Local port of outgoing connections: a free one below 49152, or below 1024.
  enum class LocalPort : std::uint8_t { unprivileged, privileged, any };
  LocalPort local_port = LocalPort::unprivileged;
  Nanos connect_timeout = std::chrono::seconds(30);
  /// The mode of a unix socket that is listened at; the umask can only restrict it.
  std::uint32_t socket_mode = 0600;
  /// An RDMA listener rejects the peers for which this returns false. It may suspend.
  std::function<bool(const PeerAddress&)> may_connect = {};
  /// A listener finds out PeerAddress::is_privileged for TCP connections too.
  bool identifies_tcp_peers = false;
  /// If set, all connections except those over unix sockets use TLS. It cannot be combined with
  /// RDMA.
  std::shared_ptr<TlsCredentials> tls = {};
};

/// Reads the value of a volfile's `transport-type`. errors  inval: an unknown word
Result<Void> check_transport_type(std::string_view type);

/// Reads "inet", "inet6", "inet/inet6", "unix" (any); errors  inval
Result<AddressFamily> parse_address_family(std::string_view text);

/// An ordered, reliable stream of bytes to one peer. Implementations: tcp and unix sockets
/// (socket_transport.cc), rdma (rdma/), sim (sim.cc), TLS around sockets and sim (tls.h).
/// One fiber receives; any fiber sends.
class Transport {
 public:
  virtual ~Transport();
  Transport(const Transport&) = delete;
  Transport& operator=(const Transport&) = delete;

  /// Waits for data and receives into the pieces, one after the other; 0 means that the peer has
  /// ended the stream. Suspends when there is no data yet.
  /// errors  those of recvmsg(2) · canceled
  /// cost    1 system call when data is there, 2 otherwise
  virtual Result<std::size_t> receive(std::span<const iovec> into) = 0;
  /// Sends as much of the pieces as fits now; 0 when nothing fits. Does not suspend.
  /// cost  1 system call, no copy in user space
  virtual Result<std::size_t> try_send(std::span<const iovec> pieces) = 0;
  /// As try_send, but the peer may read large buffers in place, now or later. The sender must leave
  /// them unchanged, and passes them to keep() once the whole message has been accepted.
  virtual Result<std::size_t> try_lend(std::span<const iovec> pieces) { return try_send(pieces); }
  /// Holds the buffers of a message that try_lend has taken until the peer needs them no more.
  virtual void keep(IoBuf /*head*/, Payload /*payload*/) {}  // NOLINT: overrides keep them
  /// Waits until try_send may send again. Suspends.
  virtual Wake wait_sendable() = 0;
  /// Ends the stream in both directions: receive gives 0 or an error from now on, and the peer
  /// reads no more of what was lent to it.
  virtual void shut_down() = 0;
  /// How other threads can send and receive (transfer_io.h). Null if only the lane can.
  virtual TransferIo* transfer_io() { return nullptr; }

  // Local links (rpc/shm/link.h). errors  opnotsupp: wrong transport, or the peer is on another
  // host

  /// The other end is on this host, and a local link is possible.
  virtual bool is_same_host() const { return false; }
  virtual Result<msg::LocalLink> offer_local_link();
  virtual Result<Void> fetch_local_link(const msg::LocalLink& link);
  /// Sends and receives over the local link from now on.
  virtual void use_local_link() {}
  virtual bool has_local_link() const { return false; }
  /// The process that offered the link; 0: it is not known.
  virtual int peer_process() const { return 0; }

  // Shared-memory rings (rpc/shm/rings.h). errors  opnotsupp: there is no local link

  virtual Result<msg::ShmRings> offer_rings();
  virtual Result<Void> fetch_rings(const msg::ShmRings& offer);
  /// Sends and receives through the rings from now on.
  virtual void use_rings() {}
  virtual bool has_rings() const { return false; }

  /// Shared payload buffers (rpc/shm/memory.h). Null: all payloads go over the stream.
  ShmLender* lender() const { return lender_.get(); }
  ShmBorrower* borrower() const { return borrower_.get(); }
  void set_lender(std::unique_ptr<ShmLender> lender);
  void set_borrower(std::unique_ptr<ShmBorrower> borrower);

  const PeerAddress& peer() const { return peer_; }

 protected:
  Transport();
  PeerAddress peer_;

 private:
  std::unique_ptr<ShmLender> lender_;
  std::unique_ptr<ShmBorrower> borrower_;
};

/// Takes connections.
class Listener {
 public:
  virtual ~Listener() = default;
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  /// Waits for a connection. Suspends. errors  canceled, and those of accept4(2)
  virtual Result<std::unique_ptr<Transport>> accept() = 0;
  /// Where it listens; the port that the system chose when 0 was asked for.
  const Endpoint& endpoint() const { return endpoint_; }

 protected:
  explicit Listener(Endpoint endpoint) : endpoint_(std::move(endpoint)) {}
  Endpoint endpoint_;
};

/// Connects. Name resolution runs in the pool. Suspends.
/// errors  connrefused, timedout, hostunreach … with the endpoint in the text · noent: the host has
///         no address · with TLS, as TlsCredentials::current and TlsTransport::start
Result<std::unique_ptr<Transport>> connect_transport(Lane& lane, const Endpoint& endpoint,
                                                     const TransportOptions& options);

/// Starts to listen. Suspends (name resolution).
/// errors  addrinuse, acces … with the endpoint in the text
Result<std::unique_ptr<Listener>> listen_transport(Lane& lane, const Endpoint& endpoint,
                                                   const TransportOptions& options);

/// Returns the accepted transport, wrapped in TLS if the options ask for it. Suspends during the
/// TLS handshake.
/// errors  as TlsCredentials::current and TlsTransport::start
Result<std::unique_ptr<Transport>> greet_accepted(std::unique_ptr<Transport> accepted,
                                                  const TransportOptions& options);

/// Used by the two functions above for sockets; needs a RealLane.
Result<std::unique_ptr<Transport>> connect_socket(Lane& lane, const Endpoint& endpoint,
                                                  const TransportOptions& options);
Result<std::unique_ptr<Listener>> listen_socket(Lane& lane, const Endpoint& endpoint,
                                                const TransportOptions& options);

}  // namespace ashlar
