// A brick's connection to another brick of its replica set.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "core/log.h"
#include "rpc/client.h"
#include "xlators/protocol/server/relay/messages.h"

namespace ashlar::server {

struct PeerBrick {
  std::string host, path;
  std::string name = {};  ///< In client graphs; empty if it is unknown.
  friend bool operator==(const PeerBrick&, const PeerBrick&) = default;
};
/// By position in the replica set.
using PeerBricks = std::map<std::size_t, PeerBrick>;

/// Parses the option ashlar.relay-peers, a list of POSITION=HOST:PATH that commas separate.
/// names   the option ashlar.replicas, which has the name for each position
/// errors  inval
Result<PeerBricks> parse_peer_bricks(std::string_view text, std::string_view names);

/// Connects when it is constructed, and again whenever the connection is lost. Each attempt asks
/// the peer's glusterd for the brick's port.
class PeerLink {
 public:
  struct Settings {
    std::string username, password;
    TransportOptions transport;
    std::string sim_name;  ///< This brick's name in a simulated network; else empty.
    bool is_rdma = false;
    std::uint16_t management_port = 24007;
  };
  /// Follows the state of a link. The functions must not suspend.
  struct Watcher {
    std::function<void()> connected;
    /// The error is connrefused if the host says that the brick is not running, and nosys if
    /// the brick runs GlusterFS.
    std::function<void(const Error&)> failed;
  };

  /// A link with a watcher tries the brick's last port while the peer's glusterd is down.
  PeerLink(Lane& lane, const std::string& name, PeerBrick peer, Settings settings,
           Watcher watcher = {});
  /// Must be called before the destructor. Suspends.
  void stop() { rpc_.stop(); }

  /// Fetches a part. Only a new link waits for its connection, so a brick that cannot be reached
  /// delays writes once. Suspends.
  /// errors  notconn · timedout · noent: the peer has not received the part · badmsg · canceled
  /// cost    1 round trip
  Result<Payload> fetch(const PartId& id);
  /// Calls one of the procedures from relay_blame on. Suspends.
  /// errors  notconn · timedout · nosys: the brick runs GlusterFS · the brick's
  Result<std::string> ask(std::uint32_t procedure, std::string message, Nanos timeout);

  bool is_connected() const { return rpc_.connection() && rpc_.connection()->is_open(); }
  void retry_now() { rpc_.retry_now(); }
  /// Closes the connection, which may lead to another brick, and asks for the port again.
  void start_over(const Error& reason);

 private:
  Result<std::uint16_t> ask_for_port();
  Result<Endpoint> find_peer();
  Result<Void> log_in(Connection& connection);
  bool attempt_failed(const Error& error);

  Lane& lane_;
  const Log log_;
  const PeerBrick peer_;
  const Settings settings_;
  const Watcher watcher_;
  const Nanos waits_until_;
  std::uint16_t last_port_ = 0;
  bool has_warned_ = false;
  RpcClient rpc_;
};

/// Runs `body` on a connection to the glusterd of `host`. Suspends. errors  as with_connection()
Result<Void> with_glusterd(Lane& lane, const std::string& host, const PeerLink::Settings& settings,
                           Nanos connect_timeout,
                           const std::function<Result<Void>(Connection&)>& body);

/// Whether a link with the first settings can serve for the second ones.
bool connects_alike(const PeerLink::Settings& a, const PeerLink::Settings& b);

}  // namespace ashlar::server
