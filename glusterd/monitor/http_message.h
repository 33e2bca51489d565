// HTTP requests and replies as values, and their conversion from and to bytes. No I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace ashlar::glusterd {

enum class HttpChannel : std::uint8_t { unix_socket, plain, tls };

struct HttpRequest {
  std::string method = "GET";  // or HEAD or POST
  std::string path = {};       // without the query string
  /// The names are in lower case. The values of a repeated header are joined by commas.
  std::map<std::string, std::string, std::less<>> headers = {};
  std::string body = {};
  bool keeps_alive = false;
  HttpChannel channel = HttpChannel::plain;
  std::string peer = {};  // the client's address

  bool is_post() const { return method == "POST"; }
  /// A missing header is empty.
  std::string_view header(std::string_view name) const {
    const auto found = headers.find(name);
    return found == headers.end() ? std::string_view() : found->second;
  }
};

struct HttpReply {
  int status = 200;
  std::string type = "text/plain; charset=utf-8";
  std::string body;
  std::string headers = {};  // further lines, each ending in "\r\n"
};

/// `allowed` lists the methods that the resource has.
HttpReply method_not_allowed(std::string_view allowed);

/// If it has neither a request nor a refusal, more bytes are needed.
struct ParsedHttp {
  std::optional<HttpRequest> request = {};
  std::size_t request_bytes = 0;
  std::optional<HttpReply> refusal = {};
};

/// Parses the request at the start of `received`. Its header and its body may have 8 KiB each.
ParsedHttp parse_http_request(std::string_view received);

struct HttpFraming {
  std::int64_t now_s = 0;
  bool has_body = true;  // false in the reply to HEAD
  bool keeps_alive = false;
};
std::string print_http_reply(const HttpReply& reply, const HttpFraming& framing);

}  // namespace ashlar::glusterd
