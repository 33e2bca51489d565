// The only source of glusterd that includes Boost.Beast, whose headers take seconds to compile.
#include "glusterd/monitor/http_message.h"

#include <fmt/format.h>

#include <array>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <ctime>

#include "core/text/units_text.h"

namespace ashlar::glusterd {
namespace {

namespace http = boost::beast::http;
using BeastParser = http::request_parser<http::string_body>;

// These limits bound the memory that unauthenticated callers can occupy. The last one also covers
// the framing of a chunked body.
constexpr std::size_t http_header_bytes_max = 8 << 10, http_body_bytes_max = 8 << 10,
                      http_request_bytes_max = 20 << 10;

std::string_view standard_view(boost::beast::string_view text) {
  return {text.data(), text.size()};
}

ParsedHttp refused_with(int status, const std::string& reason) {
  return {.refusal = HttpReply{.status = status, .body = reason + "\n"}};
}

HttpRequest request_of(BeastParser& parser) {
  auto& message = parser.get();
  HttpRequest request{.method = std::string(standard_view(message.method_string())),
                      .body = std::move(message.body()),
                      .keeps_alive = message.keep_alive()};
  for (const auto& field : message) {
    std::string& value = request.headers[units::lower_case(standard_view(field.name_string()))];
    if (!value.empty()) value += ", ";
    value += standard_view(field.value());
  }
  std::string_view target = standard_view(message.target());
  target = target.substr(0, target.find('?'));
  // In the absolute form, the target overrides the Host header (RFC 9112, section 3.2.2).
  if (const std::size_t scheme = target.find("://");
      !target.starts_with('/') && scheme != std::string_view::npos) {
    target.remove_prefix(scheme + 3);
    const std::string_view host = target.substr(0, target.find('/'));
    request.headers["host"] = host;
    target.remove_prefix(host.size());
  }
  request.path = target.empty() ? "/" : target;
  return request;
}

}  // namespace

HttpReply method_not_allowed(std::string_view allowed) {
  return {.status = 405,
          .body = fmt::format("the method must be one of: {}\n", allowed),
          .headers = fmt::format("Allow: {}\r\n", allowed)};
}

ParsedHttp parse_http_request(std::string_view received) {
  BeastParser parser;
  parser.header_limit(http_header_bytes_max);
  parser.body_limit(http_body_bytes_max);
  boost::beast::error_code error;
  std::size_t used = 0;
  for (std::size_t step = 1; !error && step > 0 && !parser.is_done() && used < received.size();
       used += step)
    step = parser.put(boost::asio::buffer(received.data() + used, received.size() - used), error);
  const bool is_too_long = !parser.is_done() && received.size() > http_request_bytes_max;
  if (error == http::error::header_limit) return refused_with(431, "the request is too long");
  if (error == http::error::body_limit || is_too_long)
    return refused_with(413, "the request is too long");
  if (error && error != http::error::need_more)
    return refused_with(400, "not a request of HTTP/1.1: " + error.message());
  if (!parser.is_done()) return {};
  HttpRequest request = request_of(parser);
  // The parser would take the body of any other coding for the next request.
  if (!request.header("transfer-encoding").empty() && !parser.chunked())
    return refused_with(400, "Transfer-Encoding must be chunked");
  if (request.method != "GET" && request.method != "HEAD" && !request.is_post())
    return {.refusal = method_not_allowed("GET, HEAD, POST")};
  return {.request = std::move(request), .request_bytes = used};
}

std::string print_http_reply(const HttpReply& reply, const HttpFraming& framing) {
  const std::time_t now = framing.now_s;
  std::tm parts{};
  std::array<char, 64> date{};
  if (::gmtime_r(&now, &parts) != nullptr)
    std::strftime(date.data(), date.size(), "%a, %d %b %Y %T GMT", &parts);
  return fmt::format(
      "HTTP/1.1 {} {}\r\nDate: {}\r\nContent-Type: {}\r\nContent-Length: {}\r\n"
      "Connection: {}\r\n{}\r\n{}",
      reply.status,
      standard_view(
          http::obsolete_reason(http::int_to_status(static_cast<unsigned>(reply.status)))),
      date.data(), reply.type, reply.body.size(), framing.keeps_alive ? "keep-alive" : "close",
      reply.headers, framing.has_body ? reply.body : "");
}

}  // namespace ashlar::glusterd
