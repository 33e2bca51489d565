// Finds another brick of the replica set, logs in, and fetches parts from it.
#include "xlators/protocol/server/relay/peer_link.h"

#include <fmt/format.h>

#include <utility>

#include "core/text/text_parts.h"
#include "protocol/credentials/admission.h"
#include "protocol/streams/relay.h"
#include "rpc/tls/secure_access.h"

namespace ashlar::server {
namespace {

constexpr Nanos login_time = std::chrono::seconds(10);

Split after_error_number(std::span<const std::byte>) { return Split::at(4); }

/// A call that the peer's RPC layer refuses fails like one whose connection is lost.
Error with_refusal_as_nosys(Error error, const Connection& connection) {
  if (error == Errno::notconn && connection.is_open()) error.code = Errno::nosys;
  return error;
}

}  // namespace

Result<PeerBricks> parse_peer_bricks(std::string_view text, std::string_view names) {
  const auto by_position = split_at(names, ',');
  PeerBricks peers;
  for (const std::string_view entry : split_at(text, ',')) {
    const std::size_t equals = entry.find('='), colon = entry.find(":/");
    std::size_t position = 0;
    if (!parse_whole(entry.substr(0, equals), position) || position >= relay::positions_max ||
        colon == std::string_view::npos || colon <= equals + 1 || peers.contains(position))
      return fail(Errno::inval, "server",
                  fmt::format("option ashlar.relay-peers has the entry \"{}\": write "
                              "POSITION=HOST:PATH, with each position below {} at most once",
                              entry, relay::positions_max));
    peers[position] = {.host = std::string(entry.substr(equals + 1, colon - equals - 1)),
                       .path = std::string(entry.substr(colon + 1))};
    if (position < by_position.size()) peers[position].name = by_position[position];
  }
  return peers;
}

Result<Void> with_glusterd(Lane& lane, const std::string& host, const PeerLink::Settings& settings,
                           Nanos connect_timeout,
                           const std::function<Result<Void>(Connection&)>& body) {
  TransportOptions transport = settings.transport;
  transport.connect_timeout = connect_timeout;
  if (!settings.sim_name.empty())
    return with_connection(lane, Endpoint::sim(host + '@' + settings.sim_name), transport, {},
                           "glusterd", body);
  if (!transport.tls || !transport.tls->is_credential()) transport.tls = management_credentials();
  return with_connection(lane, Endpoint::tcp(host, settings.management_port), transport, {},
                         "glusterd", body);
}

bool connects_alike(const PeerLink::Settings& a, const PeerLink::Settings& b) {
  return a.username == b.username && a.password == b.password &&
         a.transport.tls == b.transport.tls && a.transport.local_port == b.transport.local_port &&
         a.transport.family == b.transport.family;
}

PeerLink::PeerLink(Lane& lane, const std::string& name, PeerBrick peer, Settings settings,
                   Watcher watcher)
    : lane_(lane),
      log_(name),
      peer_(std::move(peer)),
      settings_(std::move(settings)),
      watcher_(std::move(watcher)),
      waits_until_(lane.now() + relay_wait_max),
      rpc_(lane, name + "-relay",
           {.find = [this] { return find_peer(); },
            .greet = [this](Connection& connection) { return log_in(connection); },
            .up =
                [this](Connection&) {
                  has_warned_ = false;
                  if (watcher_.connected) watcher_.connected();
                },
            .down = {},
            .failed = [this](const Error& error) { return attempt_failed(error); }}) {
  rpc_.start({}, settings_.transport);
}

/// Suspends.
Result<Endpoint> PeerLink::find_peer() {
  if (!settings_.sim_name.empty()) return Endpoint::sim(peer_.host + '@' + settings_.sim_name);
  const Result<std::uint16_t> port = ask_for_port();
  if (port) last_port_ = *port;
  if (port == 0) return fail(Errno::connrefused, "server", "its process is not running");
  if (!port && (last_port_ == 0 || !watcher_.failed))
    return fail(Errno::notconn, "server",
                "its glusterd does not answer: " + describe(port.error()));
  return settings_.is_rdma ? Endpoint::rdma(peer_.host, last_port_)
                           : Endpoint::tcp(peer_.host, last_port_);
}

/// Returns 0 if the brick is not running. Suspends.
Result<std::uint16_t> PeerLink::ask_for_port() {
  std::uint16_t port = 0;
  const msg::PortByBrickRequest request{peer_.path + (settings_.is_rdma ? ".rdma" : "")};
  const auto query = [&](Connection& glusterd) -> Result<Void> {
    TRY(const auto reply,
        glusterd.ask<msg::PortByBrickReply>(msg::programs::portmap, msg::port_by_brick, request,
                                            lane_.now() + login_time));
    if (const auto code = static_cast<Errno>(reply.op_errno);
        reply.op_ret < 0 && admission::is_refusal(code))
      return fail(code, "server", "it refuses this brick");
    if (reply.op_ret >= 0 && reply.port > 0 && reply.port <= UINT16_MAX)
      port = static_cast<std::uint16_t>(reply.port);
    return Void{};
  };
  TRY_VOID(with_glusterd(lane_, peer_.host, settings_, settings_.transport.connect_timeout, query));
  return port;
}

/// Suspends.
Result<Void> PeerLink::log_in(Connection& connection) {
  msg::SetvolumeRequest request;
  request.dict.dict.set_text(DictKey("username"), settings_.username);
  request.dict.dict.set_text(DictKey("password"), settings_.password);
  request.dict.dict.set_text(handshake_keys::brick_id, peer_.name);
  if (connection.benefits_from_checksums()) {
    request.dict.dict.set_int(handshake_keys::record_checksums, 1);
    connection.accept_checksums();
  }
  const Result<msg::CommonReply> reply = connection.ask<msg::CommonReply>(
      relay_program, relay_login, request, lane_.now() + login_time);
  if (!reply) return std::unexpected(with_refusal_as_nosys(reply.error(), connection));
  if (reply->op_ret < 0 && reply->op_errno == ENXIO) {
    last_port_ = 0;
    return fail(Errno::nxio, "server",
                std::string(reply->xdata.dict.get_text("ERROR").value_or("")));
  }
  if (reply->op_ret < 0)
    return fail(Errno::acces, "server",
                "it refuses this brick; check auth.reject and auth.ssl-allow");
  return Void{};
}

bool PeerLink::attempt_failed(const Error& error) {
  if (watcher_.failed)
    watcher_.failed(error);
  else if (!std::exchange(has_warned_, true))
    log_.warning("cannot reach brick {}:{}, so clients send their writes to each replica: {}",
                 peer_.host, peer_.path, describe(error));
  return true;
}

Result<Payload> PeerLink::fetch(const PartId& id) {
  if (!is_connected() && lane_.now() >= waits_until_) return fail(Errno::notconn, "server");
  TRY(const ConnectionPtr connection, rpc_.wait_usable(waits_until_));
  XdrWriter out = connection->begin_call(relay_program, relay_fetch, Call{});
  out.gfid(id.file);
  out.gfid(id.token);
  out.u32(id.position);
  Result<Connection::Reply> reply =
      connection->call(std::move(out), {},
                       {.deadline = lane_.now() + 2 * relay_wait_max, .split = after_error_number});
  // The peer answers within relay_wait_max, so the connection is dead or too slow to be of use.
  if (!reply && reply.error() == Errno::timedout) connection->close(reply.error());
  if (!reply) return std::unexpected(std::move(reply).error());
  XdrReader in(reply->results);
  const auto code = static_cast<Errno>(in.u32());
  if (!in.ok()) return fail(Errno::badmsg, "server");
  if (code != Errno::ok) return fail(code, "server");
  return std::move(reply->payload);
}

Result<std::string> PeerLink::ask(std::uint32_t procedure, std::string message, Nanos timeout) {
  if (!is_connected()) return fail(Errno::notconn, "server");
  const ConnectionPtr connection = rpc_.connection();
  msg::SetvolumeRequest request;
  request.dict.dict.set_bytes(lead::message, std::move(message));
  const Result<msg::CommonReply> reply =
      connection->ask<msg::CommonReply>(relay_program, procedure, request, lane_.now() + timeout);
  if (!reply) return std::unexpected(with_refusal_as_nosys(reply.error(), *connection));
  if (reply->op_ret < 0)
    return fail(static_cast<Errno>(reply->op_errno), "server", "it is not this brick's partner");
  return std::string(reply->xdata.dict.get_bytes(lead::message).value_or(""));
}

void PeerLink::start_over(const Error& reason) {
  if (reason != Errno::timedout) last_port_ = 0;
  if (is_connected()) rpc_.connection()->close(reason);
}

}  // namespace ashlar::server
