// Client connections: one-shot, and with automatic reconnect.
#include "rpc/client.h"

#include <fmt/format.h>

#include <algorithm>

namespace ashlar {
namespace {

/// Runs a connection on a fiber for the life of this object.
class Running {
 public:
  explicit Running(ConnectionPtr connection) : connection_(std::move(connection)) {
    nursery_.spawn([this] { reason_ = connection_->run(); });
  }
  /// Closes the connection unless it is lost already, waits for its end, gives the reason.
  Error finish() {
    connection_->close(Error(Errno::canceled, "rpc", "closed here"));
    nursery_.join();
    return reason_;
  }

 private:
  ConnectionPtr connection_;
  Error reason_;
  Nursery nursery_;
};

}  // namespace

Result<Void> with_connection(Lane& lane, const Endpoint& endpoint,
                             const TransportOptions& transport_options,
                             const ConnectionOptions& connection_options, const std::string& name,
                             const std::function<Result<Void>(Connection&)>& body) {
  TRY(std::unique_ptr<Transport> transport, connect_transport(lane, endpoint, transport_options));
  ConnectionPtr connection(
      new Connection(lane, std::move(transport), {}, connection_options, name));
  Running running(connection);
  Result<Void> outcome = body(*connection);
  running.finish();
  return outcome;
}

RpcClient::RpcClient(Lane& lane, std::string name, Hooks hooks)
    : lane_(lane), name_(std::move(name)), hooks_(std::move(hooks)) {}

void RpcClient::start(ConnectionOptions connection_options, TransportOptions transport_options) {
  connection_options_ = connection_options;
  transport_options_ = transport_options;
  nursery_.spawn([this] { keep_connected(); });
}

void RpcClient::stop() {
  nursery_.close();
  gave_up_ = true;
  changed_.notify_all();
}

void RpcClient::keep_connected() {
  Nanos pause = retry_first;
  while (!this_fiber::stopping()) {
    was_usable_ = false;
    Nanos since = lane_.now();  // a slow attempt needs no further delay
    const Result<Void> ended = connect_once();
    if (this_fiber::stopping()) break;
    if (was_usable_) {
      pause = retry_first;
      since = lane_.now();
    } else if (hooks_.failed && !hooks_.failed(ended.error())) {
      break;
    }
    // Jitter keeps the clients of a restarted server from all reconnecting at once.
    const Nanos jitter(lane_.random() % static_cast<std::uint64_t>(pause.count() / 4 + 1));
    if (retry_.wait(since + pause + jitter) == Wake::canceled) break;
    pause = std::min(pause * 2, retry_max);
  }
  gave_up_ = true;
  changed_.notify_all();
}

/// Makes one connection and runs it until it ends. Always returns an Error: the reason for the end.
Result<Void> RpcClient::connect_once() {
  TRY(const Endpoint endpoint, hooks_.find());
  TRY(std::unique_ptr<Transport> transport, connect_transport(lane_, endpoint, transport_options_));
  ConnectionPtr connection(
      new Connection(lane_, std::move(transport), programs_, connection_options_, name_));
  connection->set_next_xid(next_xid_);
  connection->trust();
  Running running(connection);
  Result<Void> greeted = Void{};
  if (hooks_.greet) greeted = hooks_.greet(*connection);
  if (greeted && connection->is_open()) {
    was_usable_ = true;
    connection_ = connection;
    if (hooks_.up) hooks_.up(*connection);
    changed_.notify_all();
    connection->wait_lost();
    connection_ = {};
  }
  Error reason = running.finish();
  next_xid_ = connection->next_xid();
  if (was_usable_ && hooks_.down) hooks_.down(reason);
  // A rejected certificate is a more useful reason than the lost connection that it causes.
  const bool is_refusal = reason == Errno::acces && reason.origin == "tls";
  if (!greeted && !is_refusal) return greeted;
  return std::unexpected(std::move(reason));
}

Result<ConnectionPtr> RpcClient::wait_usable(Nanos deadline) {
  while (!connection_ || !connection_->is_open()) {
    if (gave_up_) return fail(Errno::notconn, "rpc");
    const Wake wake = changed_.wait(deadline);
    if (wake == Wake::timed_out) return fail(Errno::notconn, "rpc");
    if (wake == Wake::canceled) return fail(Errno::canceled, "rpc");
  }
  return connection_;
}

}  // namespace ashlar
