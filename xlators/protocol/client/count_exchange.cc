// Passes the counts of two bricks back and forth until each has stored those of the other.
#include "xlators/protocol/client/count_exchange.h"

#include <algorithm>
#include <array>
#include <memory>

#include "protocol/recovery/requests.h"
#include "xlators/protocol/client/client.h"

namespace ashlar::client {
namespace {

/// One stalled disk must not keep the other bricks of its set from connecting.
constexpr Nanos slow_exchange_wait = std::chrono::seconds(2);
/// A brick that is resumed from a snapshot of its memory is noticed if the snapshot is this old.
constexpr Nanos count_step_interval = std::chrono::seconds(10);

Dict occasion_of(KeyName key) {
  Dict xdata;
  xdata.set_int(key, 1);
  return xdata;
}

}  // namespace

struct CountExchange::Side {
  ProtocolClient* client = nullptr;
  ConnectionPtr connection;
  const Side* peer = nullptr;
  Dict counts;  ///< The brick's last reply.

  std::optional<std::int64_t> own() const { return counts.get_int(peer_counts::own); }
  std::int64_t seen() const { return counts.get_int(peer_counts::seen).value_or(0); }
  bool is_behind() const { return own().value_or(peer->seen()) < peer->seen(); }
  bool is_current() const { return !counts.contains(peer_counts::is_due) && own() == peer->seen(); }
};

std::vector<CountExchange*> CountExchange::connected_peers() const {
  std::vector<CountExchange*> peers;
  for (ProtocolClient* other : client_.all_bricks())
    if (other != &client_ && other->set_ == client_.set_ && other->counts_.connection_)
      peers.push_back(&other->counts_);
  return peers;
}

Result<Void> CountExchange::greet(Connection& connection) {
  if (!is_ashlar(client_.peer_) || client_.set_ == nullptr || client_.nursery_.is_closing())
    return Void{};
  connection_ = ConnectionPtr(&connection);
  struct Progress {
    std::size_t running = 0;
    bool is_checked = false;
    Condition changed;
  };
  const auto progress = std::make_shared<Progress>();
  for (const CountExchange* peer : connected_peers()) {
    ++progress->running;
    client_.nursery_.spawn([this, peer, progress] {
      exchange_with(*peer, {}, [&] {
        progress->is_checked = true;
        progress->changed.notify_all();
      });
      --progress->running;
      progress->changed.notify_all();
    });
  }
  const auto is_over = [&] { return progress->running == 0 || !connection.is_open(); };
  Wake wake = progress->changed.wait_until(is_over, client_.lane().now() + slow_exchange_wait);
  if (wake == Wake::timed_out)
    wake = progress->changed.wait_until([&] { return is_over() || progress->is_checked; });
  if (wake == Wake::canceled) return client_.raise(Errno::canceled);
  if (connection.is_open()) return Void{};
  return client_.raise(Errno::notconn,
                       "the connection ended while the brick was compared with its set");
}

void CountExchange::renew() {
  if (!connection_ || client_.nursery_.is_closing()) return;
  for (const CountExchange* peer : connected_peers())
    if (client_.name() < peer->client_.name())
      client_.nursery_.spawn(
          [this, peer] { exchange_with(*peer, occasion_of(peer_counts::renew), [] {}); });
  if (!std::exchange(is_stepping_, true)) client_.nursery_.spawn([this] { step_regularly(); });
}

/// The bricks form a ring, so that the number of requests grows only with that of the bricks.
void CountExchange::step_regularly() const {
  const auto place_in_ring = [this](const CountExchange* peer) {
    return std::pair(peer->client_.name() < client_.name(), peer->client_.name());
  };
  while (this_fiber::sleep_for(count_step_interval) != Wake::canceled)
    if (const std::vector<CountExchange*> peers = connected_peers(); !peers.empty())
      exchange_with(*std::ranges::min(peers, {}, place_in_ring), occasion_of(peer_counts::step),
                    [] {});
}

/// The first update makes both bricks raise their counts, and the second one delivers those. An
/// exchange that fails is repeated by the next connection or renewal. Suspends.
void CountExchange::exchange_with(const CountExchange& peer, const Dict& occasion,
                                  const std::function<void()>& on_checked) const {
  using peer_counts::query_ipc, peer_counts::update_ipc;
  if (!connection_ || !peer.connection_) return;
  Side here{.client = &client_, .connection = connection_};
  Side there{.client = &peer.client_, .connection = peer.connection_, .peer = &here};
  here.peer = &there;
  for (const std::uint32_t request : {query_ipc, update_ipc, update_ipc}) {
    const std::vector<Result<Dict>> replies =
        parallel(std::array{&here, &there},
                 [&](const Side* side) { return send(*side, request, occasion); });
    if (!replies[0] || !replies[1]) return;
    here.counts = *replies[0];
    there.counts = *replies[1];
    if (!here.is_behind() && !there.is_behind()) on_checked();
    if (here.is_current() && there.is_current()) return;
  }
}

Result<Dict> CountExchange::send(const Side& side, std::uint32_t request, const Dict& occasion) {
  ProtocolClient& client = *side.client;
  Ipc op{.op = request, .xdata = occasion};
  op.xdata.set_text(peer_counts::pair, fmt::format("{}/{}/{}", client.volume_id_, client.name(),
                                                   side.peer->client->name()));
  op.xdata.set_int(peer_counts::own, side.peer->own().value_or(0));
  op.xdata.set_int(peer_counts::seen, side.peer->seen());
  Call call;
  Result<Ipc::Reply> reply = client.exchange(side.connection, call, op);
  if (reply) return std::move(reply->xdata);
  if (reply.error() == Errno::inval)
    client.log_.warning("brick {} rejects the counts of its set: {}",
                        client.options_.remote_subvolume, describe(reply.error()));
  // A client that may only read cannot tell the brick, and does without it until another one has.
  if (side.is_behind())
    side.connection->close(Error(Errno::notconn, client.name(),
                                 "the brick has gone back in time, and awaits self-heal"));
  return std::unexpected(reply.error());
}

}  // namespace ashlar::client
