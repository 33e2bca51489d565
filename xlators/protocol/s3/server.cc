// The life of a connection: the TLS handshake, one request after another, and the time limits.
#include "xlators/protocol/s3/server.h"

#include <fmt/core.h>

#include "core/runtime/fiber_limit.h"
#include "rpc/transport/shared_port.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/operations/dispatch.h"

namespace ashlar::s3 {
namespace {

using std::chrono::seconds;

constexpr Nanos head_timeout = seconds(20);
constexpr std::size_t pending_connections_max = Server::connections_max / 2;
/// Leaves room for the connections that are being closed.
constexpr std::size_t open_connections_max =
    Server::connections_max + pending_connections_max + 512;

}  // namespace

struct Server::Client {
  Connection connection;
  RequestReader reader{connection};
  /// Held until a request has been admitted, so that unknown clients cannot use up the connections.
  PendingConnections::TicketPtr ticket;
  SharedLimit::Claim admission = {};
  std::string host;
  bool is_https = false;
  bool is_idle = false;
  bool has_sent_request = false;
  Response* response = nullptr;  ///< Of the running request.
};

Server::Server(SharedState& shared)
    : shared_(shared),
      lane_(shared.gateway.lane()),
      pending_(lane_, shared.gateway.name(),
               {.count_max = pending_connections_max, .timeout = head_timeout}) {}

void Server::start() {
  timers_.spawn([this] { pending_.watch(); });
  timers_.spawn([this] { close_overdue_connections(); });
}

void Server::open_for_requests() {
  is_open_ = true;
  opened_.notify_all();
}

void Server::listen(const Endpoint& endpoint) {
  if (listening_ != nullptr) listening_->request_cancel();
  listening_ = &listeners_.spawn([this, endpoint] { keep_listening(endpoint); });
}

/// Returns only when the fiber is canceled.
void Server::keep_listening(const Endpoint& endpoint) {
  // The gateway of a new graph listens while that of the old one still does.
  const TransportOptions options{.user_timeout_s = 0, .listen_backlog = connections_max};
  status_.failure = "the gateway is starting";
  // Meanwhile the gateway of the old graph, if there is one, gets all connections.
  opened_.wait_until([this] { return is_open_; }, lane_.now() + seconds(10));
  while (!this_fiber::stopping()) {
    const Result<std::unique_ptr<Listener>> listener =
        listen_at_shared_port(lane_, endpoint, options);
    if (this_fiber::stopping()) return;
    if (listener) {
      status_.failure.clear();
      shared_.log.info("listening at {}", describe((*listener)->endpoint()));
      return accept_all(**listener);
    }
    const std::string failure = fmt::format(
        "{}; free the port, or choose another port or s3.address", describe(listener.error()));
    if (std::exchange(status_.failure, failure) != failure) shared_.log.error("{}", failure);
    this_fiber::sleep_for(seconds(1));
  }
}

/// After it is canceled, it still accepts the queued connections, which would otherwise be reset.
void Server::accept_all(Listener& listener) {
  for (;;) {
    Result<std::unique_ptr<Transport>> accepted = listener.accept();
    if (accepted && connections_.size() < open_connections_max) {
      connections_.spawn(
          [this, transport = std::move(*accepted)]() mutable { serve(std::move(transport)); });
    } else if (!accepted) {
      if (this_fiber::stopping()) return;
      // Most likely the process is out of descriptors, and other connections will free some.
      shared_.log.error("{}; trying again in a second", describe(accepted.error()));
      this_fiber::sleep_for(seconds(1));
    }
  }
}

void Server::serve(std::unique_ptr<Transport> transport) {
  PendingConnections::TicketPtr ticket = pending_.admit(*transport);
  const TransportOptions options{.tls = tls_};
  const PeerAddress peer = transport->peer();
  Result<std::unique_ptr<Transport>> greeted = greet_accepted(std::move(transport), options);
  if (!greeted)
    return shared_.log.debug("no TLS connection with {}: {}", peer.text, describe(greeted.error()));
  Client client{.connection = {lane_, *std::move(greeted), status_},
                .ticket = std::move(ticket),
                .host = peer.host,
                .is_https = options.tls != nullptr};
  const auto place = clients_.insert(clients_.end(), &client);
  status_.connections = clients_.size();
  clients_changed_.notify_all();
  while (serve_request(client)) this_fiber::yield();
  client.connection.close();
  clients_.erase(place);
  status_.connections = clients_.size();
  clients_changed_.notify_all();
}

bool Server::serve_request(Client& client) {
  Connection& connection = client.connection;
  if (is_stopping_ && client.has_sent_request) return false;
  client.is_idle = true;
  const bool has_request = client.reader.await_request().value_or(false);
  client.is_idle = false;
  if (!has_request) return false;
  client.has_sent_request = true;
  connection.set_deadline(lane_.now() + head_timeout);
  Result<RequestHead> parsed = client.reader.read_head();
  connection.set_deadline(never);

  const RequestHead head = parsed ? std::move(*parsed) : RequestHead{};
  Response response(lane_, connection, client.reader, head);
  if (is_stopping_) response.close_afterwards();
  std::string_view operation = unknown_operation;
  if (!parsed) {
    response.send_error(parsed.error(), "");
  } else {
    Exchange exchange{.shared = shared_,
                      .settings = shared_.settings,
                      .head = head,
                      .raw_body = client.reader,
                      .response = response,
                      .is_https = client.is_https,
                      .peer_host = client.host,
                      .admit = [&](const std::string& caller) { return admit(client, caller); }};
    client.response = &response;
    operation = dispatch(exchange);
    client.response = nullptr;
  }
  ++status_.requests[{std::string(operation), static_cast<std::uint16_t>(response.status())}];
  // A client that has not asked for the end may have sent another request already.
  const bool ends_unasked = head.keeps_alive && response.closes();
  if (!parsed || !client.reader.is_between_requests() || ends_unasked) connection.discard_input();
  return !response.closes() && !connection.is_closed();
}

Result<Void> Server::admit(Client& client, const std::string& caller) {
  client.admission = {};  // a proxy sends the requests of several callers over one connection
  if (!admitted_.has_room(caller, 1)) {
    client.response->close_afterwards();
    return refuse(
        codes::slow_down,
        "The gateway has too many connections for this access key or address. Close idle ones.");
  }
  // A request needs a fiber for each brick that it waits for, so the connections do not bound them.
  if (lane_.live_fibers() >= fibers_max() / 2) {
    client.response->close_afterwards();
    return refuse(codes::slow_down, "The gateway has too many requests in progress. Try again.");
  }
  client.admission = admitted_.take(caller, 1);
  client.ticket.reset();
  return Void{};
}

void Server::close_overdue_connections() {
  while (clients_changed_.wait_until([this] { return !clients_.empty(); }) == Wake::signaled &&
         this_fiber::sleep_for(std::chrono::milliseconds(250)) != Wake::canceled)
    for (Client* client : clients_) client->connection.close_if_overdue();
}

void Server::stop() {
  is_stopping_ = true;
  listeners_.close();
  listening_ = nullptr;
  // A client that has just connected expects an answer, and would not send its request again.
  for (Client* client : clients_) {
    if (client->response != nullptr) client->response->close_afterwards();
    if (client->is_idle && client->has_sent_request) client->connection.close();
    if (client->is_idle) client->connection.set_deadline(lane_.now() + seconds(1));
  }
  clients_changed_.wait_until([this] { return clients_.empty(); }, lane_.now() + seconds(60));
  for (Client* client : clients_) client->connection.close();
  connections_.close();
  timers_.close();
}

GatewayStatus Server::status() {
  GatewayStatus status = status_;
  const std::shared_ptr<TlsCredentials> tls = tls_;
  if (status.failure.empty() && tls)
    if (const auto context = tls->current(); !context) status.failure = context.error().detail;
  return status;
}

}  // namespace ashlar::s3
