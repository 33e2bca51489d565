// Finds the clients that no longer answer, and disconnects those that would block others
// (docs/internals/lagging-bricks.md).
#include "core/runtime/reached.h"
#include "xlators/protocol/server/server.h"

namespace ashlar::server {
namespace {

constexpr Nanos quiet_time = std::chrono::milliseconds(500);
/// Enough to read an answer that has arrived together with another client's request.
constexpr Nanos reading_time = std::chrono::milliseconds(20);

constexpr Nanos answer_time = std::chrono::seconds(1);

/// Returns null once the connection is lost.
Session* live_session(const Connection& connection) {
  return connection.is_open() ? connection.state<Session>() : nullptr;
}

}  // namespace

/// A disconnect fails an application's calls and closes its files, so only daemons are disconnected
/// before the ping timeout. Returns 0 if the brick never disconnects this client.
Nanos Server::silence_max(const Session& session) const {
  if (options_.lag_timeout.count == 0) return Nanos(0);
  if (session.repeats_its_work) return std::chrono::seconds(options_.lag_timeout.count);
  if (session.ping_timeout_s == 0) return Nanos(0);
  return std::chrono::seconds(std::max(session.ping_timeout_s, options_.lag_timeout.count));
}

void Server::watch_client(Connection& connection, Session& session) {
  if (silence_max(session) == Nanos(0)) return;
  if (std::exchange(session.is_watched, true)) return;
  nursery_.spawn([this, watched = ConnectionPtr(&connection)] {
    follow_client(*watched);
    if (auto* left = watched->state<Session>()) left->is_watched = false;
  });
}

void Server::record_contention(const Client* holder) {
  if (!rpc_) return;
  rpc_->for_each([&](Connection& connection) {
    auto* session = connection.state<Session>();
    if (!session || session->client.get() != holder) return;
    session->is_contended = true;
    watch_client(connection, *session);
  });
}

/// Pings the client when its requests end, and for as long as it blocks others. The first ping lets
/// the timeouts of all bricks run at the same time, whenever a request comes to wait for one of
/// them. Suspends.
void Server::follow_client(Connection& connection) {
  for (Session* session = live_session(connection); session; session = live_session(connection)) {
    const Nanos timeout = silence_max(*session);
    const std::uint64_t requests = session->requests;
    const Nanos due =
        lane().now() + std::clamp(timeout - connection.silence(), reading_time, quiet_time);
    if (timeout == Nanos(0) || this_fiber::sleep_until(due) == Wake::canceled) return;
    session = live_session(connection);
    // If this process was suspended, it has yet to read what the client has sent.
    if (!session || session->requests != requests || lane().now() - due > quiet_time) continue;
    connection.ping();
    if (!std::exchange(session->is_contended, false)) return;
    const ClientPtr client = session->client;
    Call call{.pid = pids::translator, .client = client};
    Ipc ask{.op = lag::blocks_others_ipc};
    const bool blocks_others = next(call, ask).has_value();
    session = live_session(connection);
    if (!session || !blocks_others) continue;
    session->is_contended = true;
    if (connection.silence() < timeout) continue;
    reached("a brick disconnects a silent client");
    log_.warning(
        "disconnecting client {} from {}, because others wait for its locks and it has not "
        "answered for {} s ({})",
        client->uid(), connection.peer().text, timeout / std::chrono::seconds(1),
        session->repeats_its_work ? "network.lag-timeout" : "network.ping-timeout");
    connection.close(Error(Errno::notconn, name(), "the client does not answer"));
    stall_watch_.wake_heal_daemons();
  }
}

Result<Ipc::Reply> Server::serve_check(Call& call, Ipc& op) {
  const std::optional<std::int64_t> number = op.xdata.get_int(lag::session);
  if (!number) return stall_watch_.check(call, op);
  if (const auto brick = op.xdata.get_text(lag::left_brick))
    stall_watch_.announce_departure(*brick, *number);
  else
    end_closed_session(*number);
  return Ipc::Reply{};
}

void Server::end_closed_session(std::int64_t number) {
  ConnectionPtr closed;
  if (rpc_)
    rpc_->for_each([&](Connection& connection) {
      const Session* session = live_session(connection);
      if (session && session->lag_number == number) closed = ConnectionPtr(&connection);
    });
  if (!closed) return;
  reached("a brick learns from another client that a session is closed");
  log_.warning(
      "disconnecting client {} from {}, because it cannot reach this brick and has left it",
      closed->state<Session>()->client->uid(), closed->peer().text);
  closed->close(Error(Errno::notconn, name(), "the client has closed the connection"));
  stall_watch_.wake_heal_daemons();
}

Result<Ipc::Reply> Server::fop(Call& call, Ipc& op) {
  if (lead::is_request(op.op)) return serve_lead(nullptr, op);
  if (op.op != lag::check_ipc) return next(call, op);
  std::vector<ConnectionPtr> awaited;
  if (rpc_)
    rpc_->for_each([&](Connection& connection) {
      const Session* session = live_session(connection);
      if (session && session->accepts_lag_notices) awaited.emplace_back(&connection);
    });
  const Nanos began = lane().now();
  for (const ConnectionPtr& connection : awaited) connection->ping();
  TRY(Ipc::Reply reply, stall_watch_.check(call, op));
  do {
    if (this_fiber::sleep_for(reading_time) == Wake::canceled) return raise(Errno::canceled);
    std::erase_if(awaited, [&](const ConnectionPtr& connection) {
      return !live_session(*connection) || connection->last_heard() >= began ||
             connection->is_unread();
    });
  } while (!awaited.empty() && lane().now() - began < answer_time);
  std::string uids;
  for (const ConnectionPtr& connection : awaited)
    uids += connection->state<Session>()->client->uid() + "\n";
  reply.xdata.set_text(lag::silent_clients, uids);
  return reply;
}

}  // namespace ashlar::server
