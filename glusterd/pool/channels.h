// Channels: persistent connections that carry many requests to a member at once. See
// docs/internals/consensus.md.
//
// A frame has a decimal number, a space and a request or its reply. A frame with the number alone
// asks whether the request has arrived, and the peer answers it at once with the same frame.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "glusterd/pool/links.h"

namespace ashlar::glusterd {

class Channels {
 public:
  /// The arguments must outlive this object.
  Channels(Lane& lane, const Links& links) : lane_(lane), links_(links) {}

  /// Sends the request on the channel to the member, which is opened if there is none. A member
  /// that refuses the channel gets a connection for each request. Suspends.
  /// errors  as Links::ask; timedout also if the member does not read its connection for 10 s
  Result<cli_protocol::Reply> ask(const Contact& contact, const cli_protocol::Request& request,
                                  Nanos wait);
  /// Suspends.
  void close() { nursery_.close(); }

  using Answer = std::function<cli_protocol::Reply(const cli_protocol::Request&)>;
  /// Serves a channel that a member has opened, with one fiber for each request. Suspends until the
  /// connection and its requests have ended.
  static void serve(Transport& transport, Frames& frames, const Answer& answer);

 private:
  class Channel;

  Lane& lane_;
  const Links& links_;
  std::map<std::string, std::shared_ptr<Channel>> channels_;  // by the member's key
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
