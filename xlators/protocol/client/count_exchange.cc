// Passes the counts of two bricks back and forth until each has stored those of the other.
#include "xlators/protocol/client/count_exchange.h"

#include <algorithm>
#include <array>
#include <memory>

#include "core/runtime/reached.h"
#include "protocol/recovery/requests.h"
#include "protocol/recovery/survivals.h"
#include "xlators/protocol/client/client.h"

namespace ashlar::client {
namespace {

/// One stalled disk must not keep the other bricks of its set from connecting.
constexpr Nanos slow_exchange_wait = std::chrono::seconds(2);
/// A brick that is resumed from a snapshot of its memory is noticed if the snapshot is this old.
constexpr Nanos count_step_interval = std::chrono::seconds(10);
/// A shorter absence is not worth a checkpoint of the other bricks.
constexpr Nanos reconnect_grace = std::chrono::seconds(1);
/// A server that loses power closes no connection. A false report costs only a checkpoint.
constexpr Nanos step_answer_wait = std::chrono::seconds(5);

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
  Dict counts;                            ///< The brick's last reply.
  std::optional<std::int64_t> told = {};  ///< The peer's Survivals, as the brick has received them.

  std::optional<std::int64_t> own() const { return counts.get_int(peer_counts::own); }
  std::int64_t seen() const { return counts.get_int(peer_counts::seen).value_or(0); }
  bool is_behind() const { return own().value_or(peer->seen()) < peer->seen(); }
  std::optional<std::int64_t> survivals() const { return counts.get_int(recovery_keys::survivals); }
  bool is_current() const {
    return !counts.contains(peer_counts::is_due) && own() == peer->seen() &&
           (peer->survivals() == told || peer->survivals() == survivals());
  }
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
  record_answer();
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
    here.told = there.survivals();
    there.told = here.survivals();
    here.counts = *replies[0];
    there.counts = *replies[1];
    if (!here.is_behind() && !there.is_behind()) on_checked();
    if (here.is_current() && there.is_current()) return;
  }
}

Result<Dict> CountExchange::send(const Side& side, std::uint32_t request, const Dict& occasion) {
  ProtocolClient& client = *side.client;
  Ipc op{.op = request, .xdata = occasion};
  op.xdata.set_text(peer_counts::pair, client.counts_.name_of_pair(side.peer->client->counts_));
  if (const auto survivals = side.peer->survivals())
    op.xdata.set_int(recovery_keys::survivals, *survivals);
  op.xdata.set_int(peer_counts::own, side.peer->own().value_or(0));
  op.xdata.set_int(peer_counts::seen, side.peer->seen());
  Call call;
  if (occasion.contains(peer_counts::step)) client.counts_.expect_answer(step_answer_wait);
  Result<Ipc::Reply> reply = client.exchange(side.connection, call, op);
  if (side.connection->is_open()) client.counts_.record_answer();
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

std::string CountExchange::name_of_pair(const CountExchange& peer) const {
  return fmt::format("{}/{}/{}", client_.volume_id_, client_.name(), peer.client_.name());
}

// --- Absence ------------------------------------------------------------------------------------

/// Each failed attempt reports the absence to the bricks that have connected since the last one.
void CountExchange::disconnected() {
  connection_ = {};
  expect_answer(reconnect_grace);
}

void CountExchange::record_answer() {
  ++answers_;
  informed_.clear();
}

void CountExchange::expect_answer(Nanos within) {
  if (client_.set_ == nullptr || client_.is_stopping_ || client_.nursery_.is_closing()) return;
  client_.nursery_.spawn([this, within, answers = answers_] {
    if (this_fiber::sleep_for(within) != Wake::canceled && answers == answers_) report_absence();
  });
}

/// A brick that has counted the absence before does not do so again, and can then fall behind the
/// others. The second request makes up for that. Errors do not matter: the self-heal daemons report
/// the absence too. Suspends.
void CountExchange::report_absence() {
  std::erase_if(informed_, [](const ConnectionPtr& one) { return !one->is_open(); });
  const std::vector<CountExchange*> peers = connected_peers();
  const auto is_informed = [&](const CountExchange* peer) {
    return std::ranges::contains(informed_, peer->connection_);
  };
  if (std::ranges::all_of(peers, is_informed)) return;
  reached("a client tells the bricks of a set that one of them is absent");
  informed_.clear();
  for (const CountExchange* peer : peers) informed_.push_back(peer->connection_);
  std::optional<std::int64_t> highest;
  const auto tell = [&](CountExchange* peer) -> std::optional<std::int64_t> {
    const ConnectionPtr connection = peer->connection_;
    if (!connection) return std::nullopt;
    Ipc op{.op = Survivals::absence_ipc};
    op.xdata.set_text(peer_counts::pair, peer->name_of_pair(*this));
    if (highest) op.xdata.set_int(recovery_keys::survivals, *highest);
    Call call;
    const Result<Ipc::Reply> reply = peer->client_.exchange(connection, call, op);
    return reply ? reply->xdata.get_int(recovery_keys::survivals) : std::nullopt;
  };
  const std::uint64_t answers = answers_;
  const auto [least, most] = std::ranges::minmax(parallel(peers, tell));
  highest = most;
  if (least != most && answers == answers_) (void)parallel(peers, tell);
}

}  // namespace ashlar::client
