// What other nodes ask of this one.
#include <fmt/format.h>

#include <algorithm>
#include <mutex>

#include "glusterd/pool/pool.h"
#include "glusterd/pool/visitor.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

using cli_protocol::Reply;
using cli_protocol::Request;

// From who is no member: an invitation is short, a list of members is not long.
constexpr std::size_t stranger_bytes_max = 1 << 20;

}  // namespace

void Pool::serve(std::unique_ptr<Transport> below, PendingConnections::TicketPtr ticket) {
  if (links_.identity() == nullptr) return;
  auto transport =
      TlsTransport::start(TlsTransport::Side::server, std::move(below), links_.identity());
  if (!transport) return log_.debug("{}", describe(transport.error()));
  Frames frames(**transport);
  Visitor visitor{.transport = **transport, .frames = frames};
  for (;;) {
    const bool is_member = member_of((*transport)->peer_key()) != nullptr;
    if (is_member) ticket.reset();
    const Result<std::string> text = frames.receive(is_member ? SIZE_MAX : stranger_bytes_max);
    if (!text) return;
    const Result<Request> request = cli_protocol::decode_request(*text);
    if (!request) return log_.warning("{}: {}", visitor.name(), request.error().detail);
    if (request->op == pool_op::link) return greet(*request, visitor, std::move(ticket));
    if (!frames.send(cli_protocol::encode(answer(*request, visitor)))) return;
  }
}

// The link of a member, whose messages go both ways from now on. One that this node does not know
// yet, since it was away, shows that it has the pool's secret.
void Pool::greet(const Request& request, Visitor& visitor, PendingConnections::TicketPtr ticket) {
  const auto from = Gfid::parse(text_in(request.args, "from"));
  const auto to = Gfid::parse(text_in(request.args, "to"));
  const raft::Members& members = replication_.members();
  const raft::Member* known = member_of(visitor.transport.peer_key());
  const raft::Member* me = members.find(replication_.self());
  const bool is_known = known != nullptr && from && known->id == *from;
  bool is_welcome = is_known && known->role != raft::Role::gone;
  if (known == nullptr && me != nullptr && from && members.find(*from) == nullptr) {
    const std::string secret = contact_of(*me).pool;
    const std::string proof = keyed_digest(secret, visitor.transport.channel_secret());
    is_welcome = !secret.empty() && is_same_secret(proof, text_in(request.args, "proof"));
  }
  Reply reply;
  if (!is_welcome || !to || *to != replication_.self()) {
    const bool was_detached =
        is_known && known->role == raft::Role::gone && replication_.are_members_final();
    reply.op_ret = -1;
    reply.op_errno = static_cast<int>(was_detached ? Errno::stale : Errno::acces);
    reply.op_errstr = was_detached ? "it was taken out of the pool" : "it is not in the same pool";
    reply.data["generation"] = members.generation;
  }
  if (!visitor.frames.send(cli_protocol::encode(reply)) || reply.op_ret != 0) return;
  ticket.reset();
  links_.serve(*from, visitor.transport, visitor.frames);
}

Reply Pool::answer(const Request& request, Visitor& visitor) {
  if (request.op == pool_op::invite) return invited(request, visitor);
  if (request.op == pool_op::join) return joined(request, visitor);
  const raft::Member* member = member_of(visitor.transport.peer_key());
  if (member == nullptr || member->role == raft::Role::gone) {
    log_.warning("{} is no member of the pool, and has asked for {}", visitor.name(), request.op);
    return refusal_reply({.text = "this node does not know the one that asks", .op_errno = EACCES});
  }
  return answer_member(request);
}

Reply Pool::answer_member(const Request& request) {
  if (request.op == pool_op::propose) {
    const Result<Void> taken = replication_.take(text_in(request.args, "proposal"));
    if (taken) return {};
    return refusal_reply(
        {.text = taken.error().detail, .op_errno = static_cast<int>(taken.error().code)});
  }
  if (request.op == pool_op::state) {
    const auto [term, index] = replication_.last_entry();
    const FileTime time = lane_.wall_time();
    return {.data = {{"has_configuration", replication_.has_configuration()},
                     {"time_us", time.sec * 1'000'000 + time.nsec / 1000},
                     {"term", term},
                     {"index", index}}};
  }
  if (request.op == pool_op::leave) {
    const Outcome<Void> left = forget();
    return left ? Reply{} : refusal_reply(left.error());
  }
  return answer_(request);
}

}  // namespace ashlar::glusterd
