// As much of HTTP as a monitoring system needs: GET and HEAD, one request a connection.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "core/log.h"
#include "core/sync.h"
#include "rpc/transport/pending_connections.h"

namespace ashlar::glusterd {

struct HttpReply {
  int status = 200;
  std::string type = "text/plain; charset=utf-8";
  std::string body;
};

class HttpServer {
 public:
  /// Gives what is at a path, without its query. May suspend.
  using Answer = std::function<HttpReply(std::string_view path)>;

  /// `lane` outlives it.
  HttpServer(Lane& lane, Answer answer);

  /// Suspends. errors  as listen_transport
  Result<Void> listen(const Endpoint& endpoint);
  /// Suspends.
  void stop() { nursery_.close(); }

  /// What is sent for a request, up to its empty line. May suspend.
  std::string reply_to(std::string_view request) const;

 private:
  void accept_all(Listener& listener);
  void serve(Transport& transport);

  Lane& lane_;
  const Answer answer_;
  const Log log_{"management"};
  PendingConnections pending_connections_;
  std::size_t answering_ = 0;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
