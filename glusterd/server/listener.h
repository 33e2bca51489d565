// ManagementListener: accepts connections on glusterd's TCP port and unix socket, and dispatches
// each to the RPC programs, the CLI server or the pool.
#pragma once

#include <algorithm>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "core/sync.h"
#include "glusterd/server/guarded_program.h"
#include "rpc/call_budget.h"
#include "rpc/connection.h"
#include "rpc/transport/transport.h"

namespace ashlar::glusterd {

/// The first byte identifies the protocol: 0x80 or more for an ONC RPC record, 0x00 or 0x01 for a
/// CLI frame (docs/internals/cli-protocol.md), 0x16 for TLS. Nodes of a pool and provisioners
/// always use TLS and name their protocol in the ClientHello. If the file secure-access exists, all
/// other network connections must use TLS too. A client with a credential always does.
class ManagementListener {
 public:
  /// Serves one CLI connection until it closes. `ticket` is released after the first request; it
  /// is null for the unix socket. Suspends.
  using ServeCli = std::function<void(Transport&, PendingConnections::TicketPtr ticket)>;
  /// The same for another node or a provisioner.
  using ServeNode =
      std::function<void(std::unique_ptr<Transport>, PendingConnections::TicketPtr ticket)>;

  /// working_directory  the directory that may contain the file secure-access
  /// remote_max         the maximum number of concurrent network connections, if there are fibers
  ///                    for so many
  ManagementListener(Lane& lane, PoolAccess& access, HostAccess& hosts, TransportOptions options,
                     std::string working_directory, std::size_t remote_max, ServeCli serve_cli,
                     ServeNode serve_node, ServeNode serve_provisioner)
      : lane_(lane),
        access_(access),
        hosts_(hosts),
        options_(std::move(options)),
        remote_max_(std::min(remote_max, budget_->connections_max())),
        working_directory_(std::move(working_directory)),
        serve_cli_(std::move(serve_cli)),
        serve_node_(std::move(serve_node)),
        serve_provisioner_(std::move(serve_provisioner)) {}

  /// Serves the program on all later connections. The program must outlive the listener.
  void add(Program& program) {
    programs_.push_back(&guards_.emplace_back(program, access_, hosts_));
  }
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
  PoolAccess& access_;
  HostAccess& hosts_;
  const TransportOptions options_;
  /// No management call waits for a later message, so only working calls have a budget.
  const std::shared_ptr<CallBudget> budget_ =
      std::make_shared<CallBudget>(CallBudget::Amounts{CallBudget::default_limits.front()});
  const std::size_t remote_max_;
  const std::string working_directory_;
  const ServeCli serve_cli_;
  const ServeNode serve_node_;
  const ServeNode serve_provisioner_;
  const Log log_{"management"};
  std::list<GuardedProgram> guards_;
  std::vector<Program*> programs_;
  // All clients of a large pool may connect at once.
  PendingConnections pending_connections_{lane_, "management", {.count_max = 2048}};
  std::size_t remote_count_ = 0;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
