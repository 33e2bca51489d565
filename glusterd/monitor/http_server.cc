// Accepts HTTP connections, and limits the number and the duration of their requests.
#include "glusterd/monitor/http_server.h"

#include <array>
#include <string_view>

#include "glusterd/pool/frames.h"
#include "rpc/server.h"

namespace ashlar::glusterd {
namespace {

using std::chrono::seconds;

// These limits bound the memory that unauthenticated callers can occupy.
constexpr std::size_t requests_max = 64, answers_max = 16, idle_connections_max = 128;
constexpr Nanos request_time = seconds(15), answer_time = seconds(15), refusal_time = seconds(1);

/// Removes the next request from `received`, and first receives more if necessary. The result is
/// empty if the connection ends before. Suspends.
ParsedHttp receive_request(Transport& transport, std::string& received) {
  for (;;) {
    ParsedHttp parsed = parse_http_request(received);
    received.erase(0, parsed.request_bytes);
    if (parsed.request || parsed.refusal) return parsed;
    std::array<char, 2048> piece;
    const iovec into{.iov_base = piece.data(), .iov_len = piece.size()};
    const Result<std::size_t> count = transport.receive({&into, 1});
    if (!count || *count == 0) return {};
    received.append(piece.data(), *count);
  }
}

/// Returns false if the peer is gone. Suspends.
bool send_all(Transport& transport, std::string_view text) {
  while (!text.empty()) {
    const iovec piece{.iov_base = const_cast<char*>(text.data()), .iov_len = text.size()};
    const Result<std::size_t> count = transport.try_send({&piece, 1});
    if (!count) return false;
    text.remove_prefix(*count);
    if (*count == 0 && transport.wait_sendable() == Wake::canceled) return false;
  }
  return true;
}

/// Closing a socket with unread data resets the connection, and the peer may then miss the reply
/// that says why its request was refused. Suspends.
void discard_input(Transport& transport, PendingConnections& pending) {
  const PendingConnections::TicketPtr ticket = pending.admit(transport);
  const Deadline deadline(transport, refusal_time);
  std::array<char, 2048> piece;
  const iovec into{.iov_base = piece.data(), .iov_len = piece.size()};
  while (!deadline.has_passed() && transport.receive({&into, 1}).value_or(0) > 0)
    this_fiber::yield();
}

}  // namespace

HttpServer::HttpServer(Lane& lane, Answer answer)
    : lane_(lane),
      answer_(std::move(answer)),
      pending_connections_(lane, "management",
                           {.count_max = requests_max, .timeout = request_time}) {}

Result<Void> HttpServer::listen(const Endpoint& endpoint, const TransportOptions& options) {
  TRY(std::unique_ptr<Listener> listener, listen_transport(lane_, endpoint, options));
  if (nursery_.size() == 0) nursery_.spawn([this] { pending_connections_.watch(); });
  nursery_.spawn(
      [this, listener = std::move(listener), options] { accept_all(*listener, options); });
  return Void{};
}

void HttpServer::accept_all(Listener& listener, const TransportOptions& options) {
  while (std::unique_ptr<Transport> accepted = next_connection(listener, log_)) {
    nursery_.spawn([this, transport = std::move(accepted), options]() mutable {
      serve(std::move(transport), options);
    });
  }
}

// Incomplete requests have a limit of their own. Only complete ones count against answers_max.
void HttpServer::serve(std::unique_ptr<Transport> accepted, const TransportOptions& options) {
  PendingConnections::TicketPtr ticket = pending_connections_.admit(*accepted);
  const HttpChannel channel = options.tls                     ? HttpChannel::tls
                              : accepted->peer().host.empty() ? HttpChannel::unix_socket
                                                              : HttpChannel::plain;
  const Result<std::unique_ptr<Transport>> greeted = greet_accepted(std::move(accepted), options);
  if (!greeted) return log_.debug("{}", describe(greeted.error()));
  Transport& transport = **greeted;
  std::string received;
  ParsedHttp parsed = receive_request(transport, received);
  ticket.reset();
  for (;;) {
    const bool is_refused = parsed.refusal.has_value();
    const bool stays_open = answer(transport, channel, std::move(parsed));
    if (is_refused) discard_input(transport, pending_connections_);
    if (!stays_open) break;
    const Deadline deadline(transport, request_time);
    ++idle_;
    parsed = receive_request(transport, received);
    --idle_;
  }
  if (channel == HttpChannel::tls) transport.shut_down();
}

// Returns whether the connection stays open.
bool HttpServer::answer(Transport& transport, HttpChannel channel, ParsedHttp parsed) {
  if (!parsed.request && !parsed.refusal) return false;
  const bool is_crowded = answering_ >= answers_max;
  ++answering_;
  HttpReply reply{.status = 503, .body = "too many requests at once\n"};
  HttpFraming framing{.has_body = !parsed.request || parsed.request->method != "HEAD"};
  if (parsed.refusal) {
    reply = *std::move(parsed.refusal);
  } else if (!is_crowded) {
    parsed.request->channel = channel;
    parsed.request->peer = transport.peer().host;
    reply = answer_(*parsed.request);
    framing.keeps_alive = channel == HttpChannel::tls && parsed.request->keeps_alive &&
                          reply.status < 400 && idle_ < idle_connections_max &&
                          !nursery_.is_closing();
  }
  framing.now_s = lane_.wall_time().sec;
  const Deadline deadline(transport, is_crowded ? refusal_time : answer_time);
  const bool is_sent = send_all(transport, print_http_reply(reply, framing));
  --answering_;
  return is_sent && framing.keeps_alive;
}

}  // namespace ashlar::glusterd
