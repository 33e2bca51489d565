// A brick's connection to another brick of its replica set.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "core/log.h"
#include "rpc/client.h"
#include "xlators/protocol/server/relay/messages.h"

namespace ashlar::server {

struct PeerBrick {
  std::string host, path;
  friend bool operator==(const PeerBrick&, const PeerBrick&) = default;
};
/// By position in the replica set.
using PeerBricks = std::map<std::size_t, PeerBrick>;

/// Parses the option ashlar.relay-peers, a list of POSITION=HOST:PATH that commas separate.
/// errors  inval
Result<PeerBricks> parse_peer_bricks(std::string_view text);

/// Connects when it is constructed, and again whenever the connection is lost. Each attempt asks
/// the peer's glusterd for the brick's port.
class PeerLink {
 public:
  struct Settings {
    std::string username, password;
    TransportOptions transport;
    std::string sim_name;  ///< This brick's name in a simulated network; else empty.
  };

  PeerLink(Lane& lane, const std::string& name, PeerBrick peer, Settings settings);
  /// Must be called before the destructor. Suspends.
  void stop() { rpc_.stop(); }

  /// Fetches a part. Only a new link waits for its connection, so a brick that cannot be reached
  /// delays writes once. Suspends.
  /// errors  notconn · timedout · noent: the peer has not received the part · badmsg · canceled
  /// cost    1 round trip
  Result<Payload> fetch(const PartId& id);

 private:
  Result<Endpoint> find_peer();
  Result<Void> log_in(Connection& connection);
  bool attempt_failed(const Error& error);

  Lane& lane_;
  const Log log_;
  const PeerBrick peer_;
  const Settings settings_;
  const Nanos waits_until_;
  bool has_warned_ = false;
  RpcClient rpc_;
};

}  // namespace ashlar::server
