// The module rdma.so: connecting and listening over RDMA.
#include "rpc/rdma/module.h"

#include <endian.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstring>

#include "core/log.h"
#include "core/xlator.h"
#include "rpc/rdma/stream.h"
#include "rpc/rdma/verbs_card.h"
#include "rpc/transport/socket_address.h"

namespace ashlar::rdma {
namespace {

/// The parameters that both ends exchange when they connect, in network byte order. They must
/// match.
struct Offer {
  std::uint32_t magic = htobe32(0x41534852);  // "ASHR"
  std::uint32_t slot_bytes = htobe32(rdma::slot_bytes);
  std::uint32_t credits = htobe32(credits_max);
  bool operator==(const Offer&) const = default;
};

bool is_our_offer(const std::vector<std::byte>& data) {
  Offer offer;
  if (data.size() < sizeof offer) return false;  // devices add zeros
  std::memcpy(&offer, data.data(), sizeof offer);
  return offer == Offer{};
}

std::unexpected<Error> failed(Errno code, const char* what, const Endpoint& endpoint,
                              std::string_view why = {}) {
  return fail(
      code, "rdma",
      fmt::format("cannot {} {}{}{}", what, describe(endpoint), why.empty() ? "" : ": ", why));
}

/// The link fails after this many retries of a message. Some devices take 7 for no limit.
constexpr std::uint8_t retries_max = 6;

/// Returns n such that the device resends a message after 4.096 us * 2^n. The interval is constant,
/// so it must be long enough for the last retry to follow the outage that TCP would survive with
/// these options. A gap in a stream is repaired at once; only a lost last packet waits so long.
std::uint8_t ack_timeout_for(const TransportOptions& options) {
  const int outage_default_s = TransportOptions{}.user_timeout_s;
  const std::int64_t outage_s = options.user_timeout_s > 0 ? options.user_timeout_s
                                : options.outage_s > 0     ? options.outage_s
                                                           : outage_default_s;
  std::uint8_t exponent = 14;
  while ((std::int64_t{4096} << exponent) * retries_max < outage_s * 1'000'000'000) ++exponent;
  return exponent;
}

void set_retry_limits(rdma_cm_id* id, std::uint8_t ack_timeout, rdma_conn_param& parameters) {
  // iWARP leaves it to TCP, and refuses.
  [[maybe_unused]] const int set = ::rdma_set_option(id, RDMA_OPTION_ID, RDMA_OPTION_ID_ACK_TIMEOUT,
                                                     &ack_timeout, sizeof ack_timeout);
  parameters.retry_count = retries_max;
  parameters.rnr_retry_count = 6;
}

/// Some devices let RDMA reads wait for ever unless their number is given.
rdma_conn_param parameters_of(const VerbsCard& card, const Offer& offer, std::uint8_t ack_timeout) {
  rdma_conn_param parameters{};
  parameters.private_data = &offer;
  parameters.private_data_len = sizeof offer;
  parameters.responder_resources = card.device().fetches_served();
  parameters.initiator_depth = card.device().fetches_made();
  set_retry_limits(card.id(), ack_timeout, parameters);
  return parameters;
}

PeerAddress peer_of(rdma_cm_id* id) {
  SocketAddress address;
  const sockaddr* peer = ::rdma_get_peer_addr(id);
  std::memcpy(&address.storage, peer,
              peer->sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6));
  return peer_address(address);
}

// --- Connecting ---------------------------------------------------------------------------------

/// Turns an unexpected event into the error of the connection attempt.
std::unexpected<Error> not_connected(const CmEvent& event, const Endpoint& endpoint) {
  switch (event.type) {
    case RDMA_CM_EVENT_ADDR_ERROR:
      return failed(Errno::hostunreach, "reach", endpoint,
                    "no RDMA device here leads to that address (\"rdma link\" lists devices)");
    case RDMA_CM_EVENT_REJECTED:
      return failed(Errno::connrefused, "connect to", endpoint, "nobody listens there over RDMA");
    case RDMA_CM_EVENT_UNREACHABLE:
    case RDMA_CM_EVENT_ROUTE_ERROR:
      return failed(Errno::hostunreach, "reach", endpoint, "no answer");
    default:
      return failed(Errno::connreset, "connect to", endpoint, ::rdma_event_str(event.type));
  }
}

Result<Void> await(RealLane& lane, const CmChannel& channel, rdma_cm_event_type wanted,
                   const Endpoint& endpoint, Nanos deadline) {
  Result<CmEvent> event = channel.next(lane, deadline);
  if (!event && event.error() == Errno::timedout)
    return failed(Errno::timedout, "connect to", endpoint);
  if (!event) return std::unexpected(std::move(event).error());
  if (event->type != wanted) return not_connected(*event, endpoint);
  if (wanted == RDMA_CM_EVENT_ESTABLISHED && !is_our_offer(event->data))
    return failed(Errno::proto, "connect to", endpoint, "the peer uses another RDMA protocol");
  return Void{};
}

/// Binds the highest free port below 1024, for bricks that require one. If none is free, the system
/// picks another port.
void bind_privileged_port(rdma_cm_id* id, sa_family_t family) {
  SocketAddress address;
  address.storage.ss_family = family;
  for (std::uint16_t port = 1023; port > 0; --port) {
    address.set_port(port);
    if (::rdma_bind_addr(id, address.get()) == 0 || errno != EADDRINUSE) return;
  }
}

Result<std::unique_ptr<Transport>> connect_one(RealLane& lane, const Endpoint& endpoint,
                                               const SocketAddress& address,
                                               const TransportOptions& options) {
  constexpr int resolve_timeout_ms = 5000;
  const Nanos deadline = lane.now() + options.connect_timeout;
  TRY(CmChannel channel, CmChannel::open());
  if (address.is_loopback())
    return failed(Errno::hostunreach, "reach", endpoint,
                  "the name leads to the loopback address, which no RDMA device has; give it a "
                  "device's address in /etc/hosts");
  rdma_cm_id* made = nullptr;
  if (::rdma_create_id(channel.get(), &made, nullptr, RDMA_PS_TCP) != 0)
    return failed(last_errno(), "connect to", endpoint);
  CmId id(made);
  if (options.local_port == TransportOptions::LocalPort::privileged)
    bind_privileged_port(id.get(), address.storage.ss_family);
  SocketAddress target = address;
  if (::rdma_resolve_addr(id.get(), nullptr, target.get(), resolve_timeout_ms) != 0)
    return failed(last_errno(), "find a route to", endpoint);
  TRY_VOID(await(lane, channel, RDMA_CM_EVENT_ADDR_RESOLVED, endpoint, deadline));
  if (::rdma_resolve_route(id.get(), resolve_timeout_ms) != 0)
    return failed(last_errno(), "find a route to", endpoint);
  TRY_VOID(await(lane, channel, RDMA_CM_EVENT_ROUTE_RESOLVED, endpoint, deadline));
  TRY(std::unique_ptr<VerbsCard> card, VerbsCard::make(lane, {std::move(channel), std::move(id)}));
  const Offer offer;
  rdma_conn_param parameters = parameters_of(*card, offer, ack_timeout_for(options));
  if (::rdma_connect(card->id(), &parameters) != 0)
    return failed(last_errno(), "connect to", endpoint);
  TRY_VOID(await(lane, card->channel(), RDMA_CM_EVENT_ESTABLISHED, endpoint, deadline));
  PeerAddress peer = peer_of(card->id());
  return std::make_unique<Stream>(std::move(card), std::move(peer));
}

Result<std::unique_ptr<Transport>> connect(RealLane& lane, const Endpoint& endpoint,
                                           const TransportOptions& options) {
  TRY(const std::vector<SocketAddress> addresses, resolve_peer(endpoint, options.family));
  Result<std::unique_ptr<Transport>> outcome = failed(Errno::noent, "resolve", endpoint);
  for (const SocketAddress& address : addresses) {
    outcome = connect_one(lane, endpoint, address, options);
    if (outcome || outcome.error() == Errno::canceled) break;
  }
  return outcome;
}

// --- Listening ----------------------------------------------------------------------------------

class RdmaListener final : public Listener {
 public:
  RdmaListener(RealLane& lane, Endpoint endpoint, CmChannel channel, std::vector<CmId> ids,
               const TransportOptions& options)
      : Listener(std::move(endpoint)),
        lane_(lane),
        log_("rdma"),
        channel_(std::move(channel)),
        ids_(std::move(ids)),
        ack_timeout_(ack_timeout_for(options)),
        may_connect_(options.may_connect) {}

  Result<std::unique_ptr<Transport>> accept() override {
    for (;;) {
      TRY(const CmEvent event, channel_.next(lane_, never));
      if (event.type != RDMA_CM_EVENT_CONNECT_REQUEST) continue;
      Result<std::unique_ptr<Transport>> taken = take(CmId(event.id), event);
      if (taken) return taken;
      log_.warning("rejected an RDMA connection: {}", describe(taken.error()));
    }
  }

 private:
  /// The peer may send from now on, even before it has received the acceptance.
  Result<std::unique_ptr<Transport>> take(CmId id, const CmEvent& event) {
    PeerAddress peer = peer_of(id.get());
    if (!is_our_offer(event.data)) {
      ::rdma_reject(id.get(), nullptr, 0);
      return fail(Errno::proto, "rdma", peer.text + " speaks another protocol");
    }
    if (may_connect_ && !may_connect_(peer)) {
      ::rdma_reject(id.get(), nullptr, 0);
      return fail(Errno::acces, "rdma", "the auth options do not admit " + peer.text);
    }
    TRY(CmChannel channel, CmChannel::open());
    if (::rdma_migrate_id(id.get(), channel.get()) != 0) return fail(last_errno(), "rdma");
    TRY(std::unique_ptr<VerbsCard> card,
        VerbsCard::make(lane_, {std::move(channel), std::move(id)}));
    const Offer offer;
    rdma_conn_param parameters = parameters_of(*card, offer, ack_timeout_);
    parameters.responder_resources =
        std::min(parameters.responder_resources, event.responder_resources);
    parameters.initiator_depth = std::min(parameters.initiator_depth, event.initiator_depth);
    if (::rdma_accept(card->id(), &parameters) != 0) return fail(last_errno(), "rdma", peer.text);
    return std::make_unique<Stream>(std::move(card), std::move(peer));
  }

  RealLane& lane_;
  const Log log_;
  CmChannel channel_;
  std::vector<CmId> ids_;
  const std::uint8_t ack_timeout_;
  const std::function<bool(const PeerAddress&)> may_connect_;
};

Result<CmId> listen_at(const CmChannel& channel, SocketAddress address, const Endpoint& endpoint,
                       const TransportOptions& options) {
  rdma_cm_id* made = nullptr;
  if (::rdma_create_id(channel.get(), &made, nullptr, RDMA_PS_TCP) != 0)
    return failed(last_errno(), "listen at", endpoint);
  CmId id(made);
  // An address of IPv6 would take IPv4 too with some devices and not with others.
  int only = 1;
  if (address.storage.ss_family == AF_INET6 &&
      ::rdma_set_option(made, RDMA_OPTION_ID, RDMA_OPTION_ID_AFONLY, &only, sizeof only) != 0)
    return failed(last_errno(), "listen at", endpoint);
  if (::rdma_bind_addr(made, address.get()) != 0 ||
      ::rdma_listen(made, options.listen_backlog) != 0)
    return failed(last_errno(), "listen at", endpoint);
  return id;
}

Result<std::unique_ptr<Listener>> listen(RealLane& lane, const Endpoint& endpoint,
                                         const TransportOptions& options) {
  TRY(const std::vector<SocketAddress> addresses, resolve(endpoint, options.family, true));
  TRY(CmChannel channel, CmChannel::open());
  std::vector<CmId> ids;
  Endpoint bound = endpoint;
  Error reason(Errno::noent, "rdma", "no address to listen at");
  for (SocketAddress address : addresses) {
    address.set_port(bound.port);
    Result<CmId> id = listen_at(channel, address, endpoint, options);
    if (!id) {
      reason = std::move(id).error();
      continue;
    }
    bound.port = ntohs(::rdma_get_src_port(id->get()));
    ids.push_back(*std::move(id));
  }
  // One address family is enough: many hosts have only one.
  if (ids.empty()) return std::unexpected(std::move(reason));
  return std::make_unique<RdmaListener>(lane, std::move(bound), std::move(channel), std::move(ids),
                                        options);
}

}  // namespace
}  // namespace ashlar::rdma

extern "C" [[gnu::visibility("default")]] const ashlar::rdma::Module ashlar_rdma;
const ashlar::rdma::Module ashlar_rdma = {ashlar::xlator_abi_hash(), ashlar::rdma::connect,
                                          ashlar::rdma::listen};
