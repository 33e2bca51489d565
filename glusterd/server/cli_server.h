// CliServer: executes the requests of the gluster command, and those that other nodes forward.
#pragma once

#include "glusterd/commands/services.h"
#include "glusterd/store/history.h"
#include "rpc/transport/pending_connections.h"
#include "rpc/transport/transport.h"

namespace ashlar::glusterd {

class CliServer {
 public:
  /// The arguments must outlive this object.
  CliServer(Services& services, History& history) : services_(services), history_(history) {}

  /// Serves requests in order until the connection closes. `ticket` is released after the first
  /// request. Suspends.
  void serve(Transport& transport, PendingConnections::TicketPtr ticket);
  /// Executes one request. `remote` is the caller if it came over TCP or is a user other than
  /// root; only operations with Access::read are allowed then. Suspends.
  cli_protocol::Reply answer(const cli_protocol::Request& typed,
                             const PeerAddress* remote = nullptr);
  /// Executes a request from another node of the pool: a forwarded operation, this node's part of
  /// an operation, a remote brick operation, hooks or a rebalance job. Suspends.
  cli_protocol::Reply answer_node(const cli_protocol::Request& request);

 private:
  Outcome<Void> check_quorum(const cli_protocol::Request& request) const;
  cli_protocol::Reply execute(const Operation& operation, const cli_protocol::Request& request);
  cli_protocol::Reply run(const Operation& operation, const cli_protocol::Request& request,
                          const PeerAddress* remote = nullptr);

  Services& services_;
  History& history_;
  const Log log_{"management"};
  Mutex changing_;  // serializes the operations that make changes
};

}  // namespace ashlar::glusterd
