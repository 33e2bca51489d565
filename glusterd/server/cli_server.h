// Answers the gluster command.
#pragma once

#include "glusterd/commands/operation.h"
#include "glusterd/store/history.h"
#include "rpc/transport/pending_connections.h"
#include "rpc/transport/transport.h"

namespace ashlar::glusterd {

class CliServer {
 public:
  /// Both outlive it.
  CliServer(Services& services, History& history) : services_(services), history_(history) {}

  /// Serves requests one after another until the connection ends. `ticket` is given up after the first. Suspends.
  void serve(Transport& transport, PendingConnections::TicketPtr ticket);
  /// Carries one request out. `is_remote`: it came over TCP or from a user other than root, so
  /// operations that change something are refused. Suspends.
  cli_protocol::Reply answer(const cli_protocol::Request& request, bool is_remote);
  /// Answers another node of the pool: whole operations that are this node's to carry out, this
  /// node's part of others, and errands. Suspends.
  cli_protocol::Reply answer_node(const cli_protocol::Request& request);

 private:
  Outcome<Void> check_quorum(const cli_protocol::Request& request) const;
  cli_protocol::Reply carry_out(const Operation& operation, const cli_protocol::Request& request);
  cli_protocol::Reply run(const Operation& operation, const cli_protocol::Request& request,
                          bool is_remote = false);

  Services& services_;
  History& history_;
  const Log log_{"management"};
  Mutex changing_;  // operations that change something come one after another
};

}  // namespace ashlar::glusterd
