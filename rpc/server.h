// An RPC server: listeners and the connections that they accept.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "rpc/connection.h"

namespace ashlar {

/// Waits for a connection. Logs an error of the listener and tries again. Returns null when the
/// fiber is canceled. Suspends.
std::unique_ptr<Transport> next_connection(Listener& listener, const Log& log);

/// Listens and serves its programs on every accepted connection. The connections share the budget
/// of `connection_options`, or else one with the default limits.
class RpcServer {
 public:
  RpcServer(Lane& lane, std::string name, ConnectionOptions connection_options,
            TransportOptions transport_options);

  /// Serves the program on connections made from now on; it outlives the server.
  void add(Program& program) { programs_.push_back(&program); }
  /// Starts to listen; may be called for several endpoints. Gives the endpoint with the port that
  /// the system chose when 0 was asked for. Suspends. errors  as listen_transport
  Result<Endpoint> listen(const Endpoint& endpoint);
  /// Limits the number and the age of connections for which trust() has not been called. Call it
  /// before listen().
  void limit_pending(PendingConnections::Limits limits);
  /// Stops listening, closes every connection and waits for all calls to end. Suspends.
  void stop();

  /// Calls `visit(Connection&)` for each open connection.
  template <class Visit>
  void for_each(Visit visit) {
    for (const ConnectionPtr& connection : std::vector(connections_)) visit(*connection);
  }
  std::size_t connection_count() const { return connections_.size(); }
  ConnectionOptions& connection_options() { return connection_options_; }
  /// For connections made from now on; how the listening sockets were set up stays.
  TransportOptions& transport_options() { return transport_options_; }

 private:
  void accept_all(Listener& listener);
  void greet(std::unique_ptr<Transport> accepted);
  void serve(const ConnectionPtr& connection);

  Lane& lane_;
  const std::string name_;
  const Log log_;
  ConnectionOptions connection_options_;
  TransportOptions transport_options_;
  std::vector<Program*> programs_;
  std::unique_ptr<PendingConnections> pending_;  // null: no limit
  std::vector<ConnectionPtr> connections_;
  std::size_t accepted_ = 0;  ///< The connections, including those in a TLS handshake.
  Nursery nursery_;
};

}  // namespace ashlar
