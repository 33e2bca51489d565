// The client's side of peer_counts in protocol/recovery/requests.h.
#pragma once

#include <functional>
#include <vector>

#include "core/xlator.h"
#include "rpc/client.h"

namespace ashlar::client {

class ProtocolClient;

/// Carries the counts between this brick and the other bricks of its set, so that a brick which has
/// gone back in time is unverified before the client uses it together with one that knows better.
class CountExchange {
 public:
  explicit CountExchange(ProtocolClient& client) : client_(client) {}

  /// Exchanges the counts with each connected brick of the set, as part of the handshake. A slow
  /// exchange continues in the background, once any peer has checked this brick. Suspends.
  /// cost    1 round trip; 3 after the start of a brick
  /// errors  notconn: the connection has ended · canceled
  Result<Void> greet(Connection& connection);
  /// Makes the bricks raise their counts, in the background. To be called for all bricks of a set.
  /// From the first call on, this brick and the next one also step their counts regularly.
  void renew();
  void disconnected() { connection_ = {}; }

 private:
  struct Side;

  std::vector<CountExchange*> connected_peers() const;
  void step_regularly() const;
  void exchange_with(const CountExchange& peer, const Dict& occasion,
                     const std::function<void()>& on_checked) const;
  static Result<Dict> send(const Side& side, std::uint32_t request, const Dict& occasion);

  ProtocolClient& client_;
  bool is_stepping_ = false;
  ConnectionPtr connection_;  ///< Set earlier than the client's session.
};

}  // namespace ashlar::client
