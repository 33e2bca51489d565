// Parses HTTP requests and limits their size, number and duration.
#include "glusterd/monitor/http_server.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>

#include "glusterd/pool/frames.h"

namespace ashlar::glusterd {
namespace {

using std::chrono::seconds;

// These limits bound the memory that unauthenticated callers can occupy.
constexpr std::size_t requests_max = 64, answers_max = 16;
constexpr std::size_t request_bytes_max = 8 << 10;
constexpr Nanos request_time = seconds(15), answer_time = seconds(15), refusal_time = seconds(1);

std::string_view reason_of(int status) {
  switch (status) {
    case 200:
      return "OK";
    case 400:
      return "Bad Request";
    case 401:
      return "Unauthorized";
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
      "HTTP/1.1 {} {}\r\nContent-Type: {}\r\nContent-Length: {}\r\nConnection: close\r\n{}{}\r\n{}",
      reply.status, reason_of(reply.status), reply.type, reply.body.size(),
      reply.status == 405 ? "Allow: GET, HEAD\r\n" : "", reply.headers, has_body ? reply.body : "");
}

std::string print_error(int status, std::string text) {
  return print({.status = status, .body = std::move(text) + "\n"});
}

/// Reads up to the empty line that ends the header. The result is shorter if the peer closes the
/// connection, and exceeds the size limit by at most one read.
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

/// Returns the value of the first header line that begins with `prefix`, given in lower case.
std::string_view header_value(std::string_view request, std::string_view prefix) {
  for (std::size_t end = request.find("\r\n"); end != std::string_view::npos;) {
    request.remove_prefix(end + 2);
    end = request.find("\r\n");
    std::string_view line = request.substr(0, end);
    if (line.empty()) break;
    if (!std::ranges::equal(line.substr(0, prefix.size()), prefix, {},
                            [](unsigned char c) { return std::tolower(c); }))
      continue;
    line.remove_prefix(std::min(line.find_first_not_of(" \t", prefix.size()), line.size()));
    return line.substr(0, line.find_last_not_of(" \t") + 1);
  }
  return {};
}

// Errors are dropped, because they mean that the peer is gone.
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

std::string HttpServer::reply_to(std::string_view request,
                                 std::optional<std::string_view> address) const {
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
  return print(answer_({.path = target.substr(0, target.find('?')),
                        .host = header_value(request, "host:"),
                        .authorization = header_value(request, "authorization:"),
                        .address = address}),
               method == "GET");
}

Result<Void> HttpServer::listen(const Endpoint& endpoint) {
  TRY(std::unique_ptr<Listener> listener, listen_transport(lane_, endpoint, {}));
  if (nursery_.size() == 0) nursery_.spawn([this] { pending_connections_.watch(); });
  std::optional<std::string> address;
  if (endpoint.kind != Endpoint::Kind::unix_socket) address = endpoint.host;
  nursery_.spawn(
      [this, listener = std::move(listener), address] { accept_all(*listener, address); });
  return Void{};
}

void HttpServer::accept_all(Listener& listener, const std::optional<std::string>& address) {
  for (;;) {
    Result<std::unique_ptr<Transport>> accepted = listener.accept();
    if (accepted) {
      nursery_.spawn(
          [this, transport = std::move(*accepted), address] { serve(*transport, address); });
      continue;
    }
    if (accepted.error() == Errno::canceled) return;
    log_.error("{}; trying again in a second", describe(accepted.error()));
    if (this_fiber::sleep_for(seconds(1)) == Wake::canceled) return;
  }
}

// Incomplete requests have a limit of their own. Only complete ones count against answers_max.
void HttpServer::serve(Transport& transport, std::optional<std::string_view> address) {
  PendingConnections::TicketPtr ticket = pending_connections_.admit(transport);
  const Result<std::string> request = receive_request(transport);
  if (!request || request->empty()) return;
  ticket.reset();
  const bool is_crowded = answering_ >= answers_max;
  const Deadline deadline(transport, is_crowded ? refusal_time : answer_time);
  ++answering_;
  send_all(transport, is_crowded ? print_error(503, "too many requests at once")
                                 : reply_to(*request, address));
  --answering_;
}

}  // namespace ashlar::glusterd
