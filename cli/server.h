// The interface through which commands send requests to glusterd.
#pragma once

#include <chrono>

#include "core/result.h"
#include "protocol/cli_protocol.h"

namespace ashlar::cli {

using cli_protocol::Reply;
using cli_protocol::Request;

/// Answers requests: glusterd over a socket, or a script in a test.
class Server {
 public:
  virtual ~Server() = default;
  /// errors  notconn: glusterd is unreachable · timedout: no reply in time, though the operation
  ///         may still complete · proto, inval, fbig: the reply is malformed
  ///         acces: the user may not connect; the detail names the remedy
  /// cost    one connection and one round trip
  virtual Result<Reply> call(const Request& request, std::chrono::seconds timeout) = 0;
};

}  // namespace ashlar::cli
