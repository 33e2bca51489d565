// Authenticates connections from other nodes and serves their requests.
#include <fmt/format.h>

#include <algorithm>
#include <mutex>

#include "glusterd/pool/inbound_connection.h"
#include "glusterd/pool/pool.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

using cli_protocol::Reply;
using cli_protocol::Request;

// The request size limit for non-members, which send only an invite or a member list.
constexpr std::size_t non_member_bytes_max = 1 << 20;

}  // namespace

void Pool::serve(std::unique_ptr<Transport> below, PendingConnections::TicketPtr ticket) {
  if (links_.identity() == nullptr) return;
  auto transport =
      TlsTransport::start(TlsTransport::Side::server, std::move(below), links_.identity());
  if (!transport) return log_.debug("{}", describe(transport.error()));
  Frames frames(**transport);
  InboundConnection inbound{.transport = **transport, .frames = frames};
  for (;;) {
    const bool is_member = member_of((*transport)->peer_key()) != nullptr;
    // An accepted prober may take long to store its configuration before it sends the join.
    if (is_member || inbound.was_accepted) ticket.reset();
    const Result<std::string> text = frames.receive(is_member ? SIZE_MAX : non_member_bytes_max);
    if (!text) return;
    const Result<Request> request = cli_protocol::decode_request(*text);
    if (!request) return log_.warning("{}: {}", inbound.name(), request.error().detail);
    if (request->op == pool_op::link) return accept_link(*request, inbound, std::move(ticket));
    if (request->op == pool_op::channel && is_member) return accept_channel(inbound);
    if (!frames.send(cli_protocol::encode(answer(*request, inbound)))) return;
  }
}

// Accepts a member's link, which then carries Raft messages in both directions. A member that
// joined while this node was down is unknown here, and proves that it has the pool's secret
// instead.
void Pool::accept_link(const Request& request, InboundConnection& inbound,
                       PendingConnections::TicketPtr ticket) {
  const auto from = Gfid::parse(text_in(request.args, "from"));
  const auto to = Gfid::parse(text_in(request.args, "to"));
  const raft::Members& members = consensus_.members();
  const raft::Member* known = member_of(inbound.transport.peer_key());
  const raft::Member* me = members.find(consensus_.self());
  const bool is_known = known != nullptr && from && known->id == *from;
  bool is_welcome = is_known && known->role != raft::Role::removed;
  if (known == nullptr && me != nullptr && from && members.find(*from) == nullptr) {
    const std::string secret = contact_of(*me).pool;
    const std::string proof = keyed_digest(secret, inbound.transport.channel_secret());
    is_welcome = !secret.empty() && is_same_secret(proof, text_in(request.args, "proof"));
  }
  Reply reply;
  if (!is_welcome || !to || *to != consensus_.self()) {
    const bool was_detached =
        is_known && known->role == raft::Role::removed && consensus_.are_members_committed();
    reply.op_ret = -1;
    reply.op_errno = static_cast<int>(was_detached ? Errno::stale : Errno::acces);
    reply.op_errstr = was_detached ? "it was taken out of the pool" : "it is not in the same pool";
    reply.data["generation"] = members.generation;
  }
  if (!inbound.frames.send(cli_protocol::encode(reply)) || reply.op_ret != 0) return;
  ticket.reset();
  links_.serve(*from, inbound.transport, inbound.frames);
}

// answer() checks for each request that the sender is still a member.
void Pool::accept_channel(InboundConnection& inbound) {
  if (!inbound.frames.send(cli_protocol::encode(Reply{}))) return;
  Channels::serve(inbound.transport, inbound.frames,
                  [&](const Request& request) { return answer(request, inbound); });
}

Reply Pool::answer(const Request& request, InboundConnection& inbound) {
  if (request.op == pool_op::invite) return on_invite(request, inbound);
  if (request.op == pool_op::join) return on_join(request, inbound);
  if (request.op == pool_op::leave && !inbound.id.is_null() && inbound.id == consensus_.self())
    return on_failed_probe();
  const raft::Member* member = member_of(inbound.transport.peer_key());
  if (member == nullptr || member->role == raft::Role::removed) {
    log_.warning("{} is not a member of the pool; rejected its request {}", inbound.name(),
                 request.op);
    return error_reply(
        {.text = "the requesting node is not a member of this node's pool", .op_errno = EACCES});
  }
  return answer_member(request);
}

Reply Pool::answer_member(const Request& request) {
  if (request.op == pool_op::propose) {
    const Result<Void> taken = consensus_.accept_proposal(text_in(request.args, "proposal"));
    if (taken) return {};
    return error_reply(
        {.text = taken.error().detail, .op_errno = static_cast<int>(taken.error().code)});
  }
  if (request.op == pool_op::state) {
    const auto [term, index] = consensus_.last_entry();
    const FileTime time = lane_.wall_time();
    return {.data = {{"has_configuration", consensus_.has_configuration()},
                     {"time_us", time.sec * 1'000'000 + time.nsec / 1000},
                     {"term", term},
                     {"index", index}}};
  }
  if (request.op == pool_op::leave) {
    const Outcome<Void> left = forget();
    return left ? Reply{} : error_reply(left.error());
  }
  return answer_(request);
}

}  // namespace ashlar::glusterd
