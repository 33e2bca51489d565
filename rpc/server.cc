// Accepts connections and runs them.
#include "rpc/server.h"

#include <algorithm>

#include "rpc/call_budget.h"

namespace ashlar {

std::unique_ptr<Transport> next_connection(Listener& listener, const Log& log) {
  for (;;) {
    Result<std::unique_ptr<Transport>> accepted = listener.accept();
    if (accepted) return *std::move(accepted);
    if (accepted.error() == Errno::canceled) return nullptr;
    // Most likely the process is out of descriptors; other connections will end and free some.
    log.error("{}; trying again in a second", describe(accepted.error()));
    if (this_fiber::sleep_for(std::chrono::seconds(1)) == Wake::canceled) return nullptr;
  }
}

RpcServer::RpcServer(Lane& lane, std::string name, ConnectionOptions connection_options,
                     TransportOptions transport_options)
    : lane_(lane),
      name_(std::move(name)),
      log_(name_),
      connection_options_(connection_options),
      transport_options_(transport_options) {
  if (!connection_options_.budget) connection_options_.budget = std::make_shared<CallBudget>();
}

void RpcServer::limit_pending(PendingConnections::Limits limits) {
  pending_ = std::make_unique<PendingConnections>(lane_, name_, limits);
  nursery_.spawn([this] { pending_->watch(); });
}

Result<Endpoint> RpcServer::listen(const Endpoint& endpoint) {
  TRY(std::unique_ptr<Listener> listener, listen_transport(lane_, endpoint, transport_options_));
  Endpoint bound = listener->endpoint();
  nursery_.spawn([this, listener = std::move(listener)]() mutable { accept_all(*listener); });
  return bound;
}

void RpcServer::accept_all(Listener& listener) {
  while (std::unique_ptr<Transport> accepted = next_connection(listener, log_)) {
    if (accepted_ >= connection_options_.budget->connections_max()) {
      log_.warning(
          "rejected the connection from {}: the limit of {} connections is reached; to allow "
          "more, raise the sysctl vm.max_map_count and restart this process",
          accepted->peer().text, accepted_);
      continue;
    }
    ++accepted_;
    nursery_.spawn([this, transport = std::move(accepted)]() mutable {
      greet(std::move(transport));
      --accepted_;
    });
  }
}

void RpcServer::greet(std::unique_ptr<Transport> accepted) {
  const std::string peer = accepted->peer().text;
  PendingConnections::TicketPtr ticket = pending_ ? pending_->admit(*accepted) : nullptr;
  Result<std::unique_ptr<Transport>> transport =
      greet_accepted(std::move(accepted), transport_options_);
  if (!transport) {
    if (transport.error() != Errno::canceled) log_.warning("{}", describe(transport.error()));
    return;
  }
  const ConnectionPtr connection(new Connection(lane_, *std::move(transport), programs_,
                                                connection_options_, name_ + ":" + peer));
  connection->set_pending(std::move(ticket), Connection::KnownBy::trust);
  serve(connection);
}

void RpcServer::serve(const ConnectionPtr& connection) {
  connections_.push_back(connection);
  const Error reason = connection->run();
  log_.debug("connection of {} ended: {}", connection->peer().text, describe(reason));
  std::erase(connections_, connection);
}

void RpcServer::stop() { nursery_.close(); }

}  // namespace ashlar
