// Selects the transport for an endpoint, and adds TLS.
#include "rpc/transport/transport.h"

#include <fmt/format.h>

#include "core/runtime/real_lane.h"
#include "rpc/rdma/module.h"
#include "rpc/rdma/stream.h"
#include "rpc/shm/memory.h"
#include "rpc/tls/tls.h"
#include "rpc/transport/sim.h"
#include "rpc/transport/socket_stream.h"

namespace ashlar {
namespace {

std::shared_ptr<TlsCredentials> without_credential(const std::shared_ptr<TlsCredentials>& tls) {
  return tls && tls->is_credential() ? tls->for_others : tls;
}

/// Returns the RDMA module, if RDMA can be used on this lane and with these options.
Result<const rdma::Module*> rdma_for(const Lane& lane, const std::shared_ptr<TlsCredentials>& tls) {
  if (dynamic_cast<const RealLane*>(&lane) == nullptr)
    return fail(Errno::opnotsupp, "rdma", "RDMA needs a RealLane");
  if (tls && tls->is_credential())
    return fail(Errno::opnotsupp, "rdma", "credentials do not work over RDMA: use transport tcp");
  if (tls)
    return fail(
        Errno::opnotsupp, "rdma",
        "TLS does not go over RDMA: switch client.ssl and server.ssl off, or use transport tcp");
  return rdma::load_module();
}

Result<std::unique_ptr<Transport>> connect_plain(Lane& lane, const Endpoint& endpoint,
                                                 const TransportOptions& options) {
  if (endpoint.kind == Endpoint::Kind::rdma) {
    TRY(const rdma::Module* module, rdma_for(lane, options.tls));
    return module->connect(static_cast<RealLane&>(lane), endpoint, options);
  }
  if (endpoint.kind != Endpoint::Kind::sim) return connect_socket(lane, endpoint, options);
  SimNetwork* network = SimNetwork::of(lane);
  if (!network) return fail(Errno::hostunreach, "transport", "the lane has no SimNetwork");
  return network->connect(endpoint.host);
}

// Options may change meanwhile: the credentials are held.
// NOLINTBEGIN(performance-unnecessary-value-param): see above
Result<std::unique_ptr<Transport>> secure(TlsTransport::Side side, std::unique_ptr<Transport> below,
                                          const std::shared_ptr<TlsCredentials> credentials) {
  TRY(std::shared_ptr<const TlsContext> context, credentials->current());
  return TlsTransport::start(side, std::move(below), std::move(context));
}
// NOLINTEND(performance-unnecessary-value-param)

}  // namespace

std::string describe(const Endpoint& endpoint) {
  switch (endpoint.kind) {
    case Endpoint::Kind::unix_socket:
      return endpoint.path;
    case Endpoint::Kind::sim:
      return "sim:" + endpoint.host;
    case Endpoint::Kind::rdma:
      return fmt::format("rdma:{}:{}", endpoint.host, endpoint.port);
    case Endpoint::Kind::tcp:
      break;
  }
  return fmt::format("{}:{}", endpoint.host, endpoint.port);
}

Result<Void> check_transport_type(std::string_view type) {
  for (std::string_view known : {"tcp", "socket", "unix", "sim", "rdma", "tcp,rdma", "rdma,tcp"})
    if (type == known) return Void{};
  return fail(Errno::inval, "transport",
              fmt::format("transport-type {} is unknown: use tcp, rdma or unix", type));
}

Result<AddressFamily> parse_address_family(std::string_view text) {
  if (text == "inet") return AddressFamily::inet;
  if (text == "inet6") return AddressFamily::inet6;
  if (text.empty() || text == "inet/inet6" || text == "inet6/inet" || text == "unix")
    return AddressFamily::any;
  return fail(
      Errno::inval, "transport",
      fmt::format("transport.address-family {} is unknown: use inet, inet6 or inet/inet6", text));
}

Transport::Transport() = default;
Transport::~Transport() = default;
void Transport::set_lender(std::unique_ptr<ShmLender> lender) { lender_ = std::move(lender); }
void Transport::set_borrower(std::unique_ptr<ShmBorrower> borrower) {
  borrower_ = std::move(borrower);
}

Result<msg::LocalLink> Transport::offer_local_link() { return fail(Errno::opnotsupp, "transport"); }
Result<Void> Transport::fetch_local_link(const msg::LocalLink& /*link*/) {
  return fail(Errno::opnotsupp, "transport");
}
Result<msg::ShmRings> Transport::offer_rings() { return fail(Errno::opnotsupp, "transport"); }
Result<Void> Transport::fetch_rings(const msg::ShmRings& /*offer*/) {
  return fail(Errno::opnotsupp, "transport");
}

Result<std::unique_ptr<Transport>> connect_transport(Lane& lane, const Endpoint& endpoint,
                                                     const TransportOptions& options) {
  Result<std::unique_ptr<Transport>> connected = connect_plain(lane, endpoint, options);
  if (!connected || !options.tls || endpoint.kind == Endpoint::Kind::unix_socket) return connected;
  if (options.tls->spares_own_host && (*connected)->is_same_host()) return connected;
  return secure(TlsTransport::Side::client, *std::move(connected), options.tls);
}

Result<std::unique_ptr<Transport>> greet_accepted(std::unique_ptr<Transport> accepted,
                                                  const TransportOptions& options) {
  // A peer on a unix socket has no address, and the socket's file mode has admitted it.
  if (!options.tls || accepted->peer().host.empty()) return accepted;
  std::shared_ptr<TlsCredentials> tls = options.tls;
  if (auto* socket = dynamic_cast<SocketStream*>(accepted.get()); socket && tls->is_credential()) {
    TRY(const std::string first_bytes, socket->peek());
    if (!asks_for_credential(first_bytes, tls->for_others != nullptr))
      tls = without_credential(tls);
  } else if (dynamic_cast<rdma::Stream*>(accepted.get()) != nullptr) {
    tls = without_credential(tls);
  }
  if (!tls) return accepted;
  return secure(TlsTransport::Side::server, std::move(accepted), tls);
}

Result<std::unique_ptr<Listener>> listen_transport(Lane& lane, const Endpoint& endpoint,
                                                   const TransportOptions& options) {
  if (endpoint.kind == Endpoint::Kind::rdma) {
    TRY(const rdma::Module* module, rdma_for(lane, without_credential(options.tls)));
    return module->listen(static_cast<RealLane&>(lane), endpoint, options);
  }
  if (endpoint.kind != Endpoint::Kind::sim) return listen_socket(lane, endpoint, options);
  SimNetwork* network = SimNetwork::of(lane);
  if (!network) return fail(Errno::hostunreach, "transport", "the lane has no SimNetwork");
  return network->listen(endpoint.host);
}

}  // namespace ashlar
