// glusterd's door: one port and one unix socket, for RPC and for the command line alike.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "core/sync.h"
#include "rpc/connection.h"
#include "rpc/transport/transport.h"

namespace ashlar::glusterd {

/// Tells by the first byte who it is: a record of ONC RPC begins with 0x80 or more, a frame of the
/// command line with 0x00 or 0x01 (`docs/internals/cli-protocol.md`), TLS with 0x16. Nodes of a pool always speak TLS, and say so
/// in its first message. Where the file secure-access is, all others that come over the network must speak it, too.
class ManagementListener {
 public:
  /// Serves one connection of the command line until it ends. `ticket` is given up when the peer has said what it
  /// wants; null: it came over the unix socket. Suspends.
  using ServeCli = std::function<void(Transport&, PendingConnections::TicketPtr ticket)>;
  /// The same for another node.
  using ServeNode =
      std::function<void(std::unique_ptr<Transport>, PendingConnections::TicketPtr ticket)>;

  /// `working_directory`: of glusterd, where secure-access may be.
  /// `remote_max`: connections over the network at a time.
  ManagementListener(Lane& lane, TransportOptions options, std::string working_directory,
                     std::size_t remote_max, ServeCli serve_cli, ServeNode serve_node)
      : lane_(lane),
        options_(std::move(options)),
        remote_max_(remote_max),
        working_directory_(std::move(working_directory)),
        serve_cli_(std::move(serve_cli)),
        serve_node_(std::move(serve_node)) {}

  /// Serves the program on connections made from now on; it outlives the listener.
  void add(Program& program) { programs_.push_back(&program); }
  /// Suspends. errors  as listen_transport
  Result<Void> listen(const Endpoint& endpoint);
  /// Closes everything and waits for it. Suspends.
  void stop() { nursery_.close(); }

 private:
  void accept_all(Listener& listener);
  void serve_remote(std::unique_ptr<Transport> transport);
  void serve(std::unique_ptr<Transport> transport, PendingConnections::TicketPtr ticket);
  void serve_rpc(std::unique_ptr<Transport> transport, PendingConnections::TicketPtr ticket);
  void serve_secure(std::unique_ptr<Transport> transport, PendingConnections::TicketPtr ticket,
                    std::shared_ptr<TlsCredentials> credentials);

  Lane& lane_;
  const TransportOptions options_;
  const std::size_t remote_max_;
  const std::string working_directory_;
  const ServeCli serve_cli_;
  const ServeNode serve_node_;
  const Log log_{"management"};
  std::vector<Program*> programs_;
  // All clients of a large pool may come at once.
  PendingConnections pending_connections_{lane_, "management", {.count_max = 2048}};
  std::size_t remote_count_ = 0;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
