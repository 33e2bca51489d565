// The HTTP server for monitoring systems and for the console.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "core/log.h"
#include "core/sync.h"
#include "glusterd/monitor/http_message.h"
#include "rpc/transport/pending_connections.h"

namespace ashlar::glusterd {

/// A connection without TLS carries one request. One with TLS stays open while its requests
/// succeed, which saves a browser the handshakes.
class HttpServer {
 public:
  /// Returns the resource that is requested. May suspend.
  using Answer = std::function<HttpReply(const HttpRequest&)>;

  /// `lane` must outlive this object.
  HttpServer(Lane& lane, Answer answer);

  /// Serves HTTPS if `options` has credentials. Suspends. errors  as listen_transport
  Result<Void> listen(const Endpoint& endpoint, const TransportOptions& options = {});
  /// Suspends.
  void stop() { nursery_.close(); }

 private:
  void accept_all(Listener& listener, const TransportOptions& options);
  void serve(std::unique_ptr<Transport> accepted, const TransportOptions& options);
  bool answer(Transport& transport, HttpChannel channel, ParsedHttp parsed);

  Lane& lane_;
  const Answer answer_;
  const Log log_{"management"};
  PendingConnections pending_connections_;
  std::size_t answering_ = 0, idle_ = 0;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
