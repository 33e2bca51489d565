// The glusterd at the other end.
#pragma once

#include <chrono>

#include "core/result.h"
#include "protocol/cli_protocol.h"

namespace ashlar::cli {

using cli_protocol::Reply;
using cli_protocol::Request;

/// Something that answers requests: glusterd over a socket, or a script in a test.
class Server {
 public:
  virtual ~Server() = default;
  /// errors  notconn: no glusterd there · timedout: no reply in time, the operation may still
  ///         complete · proto, inval, fbig: the answer is not one of this protocol
  /// cost    one connection and one round trip
  virtual Result<Reply> call(const Request& request, std::chrono::seconds timeout) = 0;
};

}  // namespace ashlar::cli
