// The client's side of peer_counts in protocol/recovery/requests.h.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "core/xlator.h"
#include "rpc/client.h"

namespace ashlar::client {

class ProtocolClient;

/// Carries the counts between this brick and the other bricks of its set, so that a brick which has
/// gone back in time is unverified before the client uses it together with one that knows better.
/// It also carries their Survivals, and tells the other bricks when this one is absent.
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
  /// To be called when a connection, or an attempt to make one, has ended.
  void disconnected();

 private:
  struct Side;

  std::vector<CountExchange*> connected_peers() const;
  void step_regularly() const;
  void exchange_with(const CountExchange& peer, const Dict& occasion,
                     const std::function<void()>& on_checked) const;
  static Result<Dict> send(const Side& side, std::uint32_t request, const Dict& occasion);
  std::string name_of_pair(const CountExchange& peer) const;
  void record_answer();
  void expect_answer(Nanos within);
  void report_absence();

  ProtocolClient& client_;
  bool is_stepping_ = false;
  std::uint64_t answers_ = 0;  ///< Counts the brick's replies and connections.
  /// The connections of the other bricks that know of this one's present absence.
  std::vector<ConnectionPtr> informed_;
  ConnectionPtr connection_;  ///< Set earlier than the client's session.
};

}  // namespace ashlar::client
