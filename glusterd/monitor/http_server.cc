#include "glusterd/monitor/http_server.h"

#include <fmt/format.h>

#include <array>

#include "glusterd/server/frames.h"

namespace ashlar::glusterd {
namespace {

using std::chrono::seconds;

// Whoever reaches the port can make us keep this much, and no more.
constexpr std::size_t requests_max = 64, answers_max = 16;
constexpr std::size_t request_bytes_max = 8 << 10;
constexpr Nanos request_time = seconds(15), answer_time = seconds(15), refusal_time = seconds(1);

std::string_view reason_of(int status) {
  switch (status) {
    case 200:
      return "OK";
    case 400:
      return "Bad Request";
    case 404:
      return "Not Found";
    case 405:
      return "Method Not Allowed";
    case 431:
      return "Request Header Fields Too Large";
    default:
      return "Service Unavailable";
  }
}

std::string print(const HttpReply& reply, bool has_body = true) {
  return fmt::format(
      "HTTP/1.1 {} {}\r\nContent-Type: {}\r\nContent-Length: {}\r\nConnection: close\r\n{}\r\n{}",
      reply.status, reason_of(reply.status), reply.type, reply.body.size(),
      reply.status == 405 ? "Allow: GET, HEAD\r\n" : "", has_body ? reply.body : "");
}

std::string print_error(int status, std::string text) {
  return print({.status = status, .body = std::move(text) + "\n"});
}

/// The request up to its empty line; shorter when the peer has ended, longer than allowed at most by
/// one piece.
Result<std::string> receive_request(Transport& transport) {
  std::string text;
  while (text.find("\r\n\r\n") == std::string::npos && text.size() <= request_bytes_max) {
    std::array<char, 2048> piece;
    const iovec into{.iov_base = piece.data(), .iov_len = piece.size()};
    TRY(const std::size_t count, transport.receive({&into, 1}));
    if (count == 0) break;
    text.append(piece.data(), count);
  }
  return text;
}

// The peer's loss ends it: nobody is left to be told.
void send_all(Transport& transport, std::string_view text) {
  while (!text.empty()) {
    const iovec piece{.iov_base = const_cast<char*>(text.data()), .iov_len = text.size()};
    const Result<std::size_t> count = transport.try_send({&piece, 1});
    if (!count) return;
    text.remove_prefix(*count);
    if (*count == 0 && transport.wait_sendable() == Wake::canceled) return;
  }
}

}  // namespace

HttpServer::HttpServer(Lane& lane, Answer answer)
    : lane_(lane),
      answer_(std::move(answer)),
      pending_connections_(lane, "management",
                           {.count_max = requests_max, .timeout = request_time}) {}

std::string HttpServer::reply_to(std::string_view request) const {
  if (request.size() > request_bytes_max) return print_error(431, "the request is too long");
  const std::string_view line = request.substr(0, request.find("\r\n"));
  const std::size_t first = line.find(' ');
  const std::size_t second = line.find(' ', first + 1);
  if (line.size() == request.size() || first == std::string_view::npos ||
      second == std::string_view::npos || !line.substr(second + 1).starts_with("HTTP/1."))
    return print_error(400, "not a request of HTTP/1.1");
  const std::string_view method = line.substr(0, first);
  if (method != "GET" && method != "HEAD") return print_error(405, "only GET is answered");
  const std::string_view target = line.substr(first + 1, second - first - 1);
  return print(answer_(target.substr(0, target.find('?'))), method == "GET");
}

Result<Void> HttpServer::listen(const Endpoint& endpoint) {
  TRY(std::unique_ptr<Listener> listener, listen_transport(lane_, endpoint, {}));
  if (nursery_.size() == 0) nursery_.spawn([this] { pending_connections_.watch(); });
  nursery_.spawn([this, listener = std::move(listener)]() mutable { accept_all(*listener); });
  return Void{};
}

void HttpServer::accept_all(Listener& listener) {
  for (;;) {
    Result<std::unique_ptr<Transport>> accepted = listener.accept();
    if (accepted) {
      nursery_.spawn([this, transport = std::move(*accepted)]() mutable { serve(*transport); });
      continue;
    }
    if (accepted.error() == Errno::canceled) return;
    log_.error("{}; trying again in a second", describe(accepted.error()));
    if (this_fiber::sleep_for(seconds(1)) == Wake::canceled) return;
  }
}

// Slow requests wait among themselves; only whole ones are counted against the answers.
void HttpServer::serve(Transport& transport) {
  PendingConnections::TicketPtr ticket = pending_connections_.admit(transport);
  const Result<std::string> request = receive_request(transport);
  if (!request || request->empty()) return;
  ticket.reset();
  const bool is_crowded = answering_ >= answers_max;
  const Deadline deadline(transport, is_crowded ? refusal_time : answer_time);
  ++answering_;
  send_all(transport,
           is_crowded ? print_error(503, "too many requests at once") : reply_to(*request));
  --answering_;
}

}  // namespace ashlar::glusterd
