// ProvisionerServer: serves callers that hold a token of `gluster volume provisioner`, and limits
// them to the quota limits below one directory and to their own snapshots. See
// docs/internals/cli-protocol.md.
#pragma once

#include <memory>

#include "glusterd/server/cli_server.h"
#include "rpc/tls/tls.h"

namespace ashlar::glusterd {

class ProvisionerServer {
 public:
  /// The arguments must outlive this object.
  ProvisionerServer(Services& services, CliServer& cli, History& history)
      : services_(services), cli_(cli), history_(history) {}

  /// Runs the TLS handshake and the login, and then serves requests until the connection closes.
  /// `ticket` is released after the login. Suspends.
  void serve(std::unique_ptr<Transport> below, PendingConnections::TicketPtr ticket);

 private:
  struct Caller {
    std::string volume;
    Provisioner provisioner;
  };

  Outcome<Caller> authenticate(const cli_protocol::Request& request,
                               const TlsTransport& transport) const;
  cli_protocol::Reply welcome(const Caller& caller, const TlsTransport& transport) const;
  cli_protocol::Reply answer(const Caller& caller, const cli_protocol::Request& request);

  Services& services_;
  CliServer& cli_;
  History& history_;
  const Log log_{"management"};
};

}  // namespace ashlar::glusterd
