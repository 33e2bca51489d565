// Finds another brick of the replica set, logs in, and fetches parts from it.
#include "xlators/protocol/server/relay/peer_link.h"

#include <fmt/format.h>

#include <charconv>
#include <ranges>
#include <utility>

#include "protocol/record_checksum_keys.h"
#include "protocol/streams/relay.h"
#include "rpc/tls/secure_access.h"

namespace ashlar::server {
namespace {

constexpr std::uint16_t portmap_port = 24007;
constexpr Nanos login_time = std::chrono::seconds(10);

Split after_error_number(std::span<const std::byte>) { return Split::at(4); }

}  // namespace

Result<PeerBricks> parse_peer_bricks(std::string_view text) {
  PeerBricks peers;
  for (const auto item : std::views::split(text, ',')) {
    const std::string_view entry(item.begin(), item.end());
    const std::size_t equals = entry.find('='), colon = entry.find(":/");
    const std::string_view digits = entry.substr(0, equals);
    std::size_t position = 0;
    const auto [end, error] = std::from_chars(digits.begin(), digits.end(), position);
    if (error != std::errc() || end != digits.end() || position >= relay::positions_max ||
        colon == std::string_view::npos || colon <= equals + 1 || peers.contains(position))
      return fail(Errno::inval, "server",
                  fmt::format("option ashlar.relay-peers has the entry \"{}\": write "
                              "POSITION=HOST:PATH, with each position below {} at most once",
                              entry, relay::positions_max));
    peers[position] = {.host = std::string(entry.substr(equals + 1, colon - equals - 1)),
                       .path = std::string(entry.substr(colon + 1))};
  }
  return peers;
}

PeerLink::PeerLink(Lane& lane, const std::string& name, PeerBrick peer, Settings settings)
    : lane_(lane),
      log_(name),
      peer_(std::move(peer)),
      settings_(std::move(settings)),
      waits_until_(lane.now() + relay_wait_max),
      rpc_(lane, name + "-relay",
           {.find = [this] { return find_peer(); },
            .greet = [this](Connection& connection) { return log_in(connection); },
            .up = [this](Connection&) { has_warned_ = false; },
            .down = {},
            .failed = [this](const Error& error) { return attempt_failed(error); }}) {
  rpc_.start({}, settings_.transport);
}

/// Suspends.
Result<Endpoint> PeerLink::find_peer() {
  if (!settings_.sim_name.empty()) return Endpoint::sim(peer_.host + '@' + settings_.sim_name);
  Endpoint found = Endpoint::tcp(peer_.host, portmap_port);
  const auto ask = [&](Connection& glusterd) -> Result<Void> {
    TRY(const auto reply, glusterd.ask<msg::PortByBrickReply>(
                              msg::programs::portmap, msg::port_by_brick,
                              msg::PortByBrickRequest{peer_.path}, lane_.now() + login_time));
    if (reply.op_ret < 0 || reply.port <= 0 || reply.port > UINT16_MAX)
      return fail(Errno::notconn, "server", "its process is not running");
    found.port = static_cast<std::uint16_t>(reply.port);
    return Void{};
  };
  TransportOptions to_glusterd = settings_.transport;
  if (!to_glusterd.tls || !to_glusterd.tls->is_credential())
    to_glusterd.tls = management_credentials();
  TRY_VOID(with_connection(lane_, Endpoint(found), to_glusterd, {}, "relay-portmap", ask));
  return found;
}

/// Suspends.
Result<Void> PeerLink::log_in(Connection& connection) {
  msg::SetvolumeRequest request;
  request.dict.dict.set_text(DictKey("username"), settings_.username);
  request.dict.dict.set_text(DictKey("password"), settings_.password);
  if (connection.benefits_from_checksums()) {
    request.dict.dict.set_int(handshake_keys::record_checksums, 1);
    connection.accept_checksums();
  }
  TRY(const auto reply, connection.ask<msg::CommonReply>(relay_program, relay_login, request,
                                                         lane_.now() + login_time));
  if (reply.op_ret < 0)
    return fail(Errno::acces, "server",
                "it refuses this brick; check auth.reject and auth.ssl-allow");
  return Void{};
}

bool PeerLink::attempt_failed(const Error& error) {
  if (!std::exchange(has_warned_, true))
    log_.warning("cannot reach brick {}:{}, so clients send their writes to each replica: {}",
                 peer_.host, peer_.path, describe(error));
  return true;
}

Result<Payload> PeerLink::fetch(const PartId& id) {
  const bool is_connected = rpc_.connection() && rpc_.connection()->is_open();
  if (!is_connected && lane_.now() >= waits_until_) return fail(Errno::notconn, "server");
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

}  // namespace ashlar::server
