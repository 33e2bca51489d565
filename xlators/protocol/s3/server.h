// Accepts the connections of S3 clients, and runs each on a fiber of its own.
#pragma once

#include <list>
#include <memory>

#include "rpc/tls/context.h"
#include "rpc/transport/pending_connections.h"
#include "xlators/protocol/s3/operations/exchange.h"

namespace ashlar::s3 {

class Server {
 public:
  static constexpr std::size_t connections_max = 4096;

  explicit Server(SharedState& shared);

  /// Starts the fibers that enforce timeouts. stop() must follow.
  void start();
  /// Listens at the endpoint from now on, instead of at an earlier one. While that fails, it tries
  /// again every second. Does not suspend.
  void listen(const Endpoint& endpoint);
  /// For new connections. Null selects plain HTTP.
  void set_tls(std::shared_ptr<TlsCredentials> credentials) { tls_ = std::move(credentials); }
  /// The server does not listen until this call says that the client graph has tried to reach its
  /// bricks, or until ten seconds have passed.
  void open_for_requests();
  /// Closes the listener and the idle connections, and gives running requests 60 seconds. Suspends.
  void stop();

  /// Also checks the certificate, for which it suspends.
  GatewayStatus status();
  const GatewayStatus& counters() const { return status_; }

 private:
  struct Client;
  void keep_listening(const Endpoint& endpoint);
  void accept_all(Listener& listener);
  void serve(std::unique_ptr<Transport> transport);
  /// Returns whether another request may follow.
  bool serve_request(Client& client);
  Result<Void> admit(Client& client, const std::string& caller);
  void close_overdue_connections();

  SharedState& shared_;
  Lane& lane_;
  std::shared_ptr<TlsCredentials> tls_;
  GatewayStatus status_;
  PendingConnections pending_;
  SharedLimit admitted_{connections_max};
  std::list<Client*> clients_;
  bool is_open_ = false, is_stopping_ = false;
  Condition opened_, clients_changed_;
  Fiber* listening_ = nullptr;
  Nursery listeners_, connections_, timers_;
};

}  // namespace ashlar::s3
