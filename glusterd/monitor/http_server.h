// A minimal HTTP server for monitoring systems: GET and HEAD, one request per connection.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "core/log.h"
#include "core/sync.h"
#include "rpc/transport/pending_connections.h"

namespace ashlar::glusterd {

/// The views are valid while the request is answered. A missing header is empty.
struct HttpRequest {
  std::string_view path;  // without the query string
  std::string_view host, authorization;
  /// The address that the server listens at. There is none for a unix socket.
  std::optional<std::string_view> address;
};

struct HttpReply {
  int status = 200;
  std::string type = "text/plain; charset=utf-8";
  std::string body;
  std::string headers = {};  // further lines, each ending in "\r\n"
};

class HttpServer {
 public:
  /// Returns the resource that is requested. May suspend.
  using Answer = std::function<HttpReply(const HttpRequest&)>;

  /// `lane` must outlive this object.
  HttpServer(Lane& lane, Answer answer);

  /// Suspends. errors  as listen_transport
  Result<Void> listen(const Endpoint& endpoint);
  /// Suspends.
  void stop() { nursery_.close(); }

  /// Returns the full response to a request header. May suspend.
  std::string reply_to(std::string_view request,
                       std::optional<std::string_view> address = "") const;

 private:
  void accept_all(Listener& listener, const std::optional<std::string>& address);
  void serve(Transport& transport, std::optional<std::string_view> address);

  Lane& lane_;
  const Answer answer_;
  const Log log_{"management"};
  PendingConnections pending_connections_;
  std::size_t answering_ = 0;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
