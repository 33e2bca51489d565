#include "glusterd/portmap_program.h"

#include <cerrno>

namespace ashlar::glusterd {
namespace {

template <class M>
Result<M> arguments_of(IncomingCall& call) {
  XdrReader in(call.arguments());
  return xdr::read<M>(in);
}

}  // namespace

void PortmapProgram::serve(IncomingCall& call) {
  switch (call.procedure()) {
    case msg::port_by_brick:
      return port_by_brick(call);
    case msg::sign_in:
      return sign_in(call);
    case msg::sign_out:
      return sign_out(call);
    default:
      return call.refuse(onc::AcceptStatus::procedure_unavailable);
  }
}

// Only processes of this node have a say in where its bricks listen.
bool PortmapProgram::is_from_here(const IncomingCall& call) const {
  const PeerAddress& peer = call.connection().peer();
  return peer.is_local || offload_brief([&] { return node_.is_own_address(peer.host); });
}

void PortmapProgram::expect_new_bricks() {
  expects_until_ = Lane::current().now() + std::chrono::seconds(2);
}

void PortmapProgram::port_by_brick(IncomingCall& call) {
  const auto request = arguments_of<msg::PortByBrickRequest>(call);
  if (!request) return call.refuse(onc::AcceptStatus::garbage_arguments);
  arrived_.wait_until([&] { return ever_here_.contains(request->brick); }, expects_until_);
  msg::PortByBrickReply reply;
  if (const auto port = portmap_.port_of(request->brick)) {
    constexpr std::int32_t brick_server = 4;
    reply.port = *port;
    reply.status = brick_server;
  } else {
    reply.op_ret = -1;
  }
  call.reply_message(reply);
}

void PortmapProgram::sign_in(IncomingCall& call) {
  const auto request = arguments_of<msg::SignInRequest>(call);
  if (!request) return call.refuse(onc::AcceptStatus::garbage_arguments);
  if (!is_from_here(call) || request->port < 1 || request->port > UINT16_MAX)
    return call.reply_message(msg::SignReply{.op_ret = -1, .op_errno = EINVAL});
  const auto port = static_cast<std::uint16_t>(request->port);
  portmap_.sign_in(&call.connection(), request->brick, port, request->pid);
  ever_here_.insert(request->brick);
  arrived_.notify_all();
  call.reply_message(msg::SignReply{});
  signed_in_(request->brick, port);
}

void PortmapProgram::sign_out(IncomingCall& call) {
  const auto request = arguments_of<msg::SignOutRequest>(call);
  if (!request) return call.refuse(onc::AcceptStatus::garbage_arguments);
  msg::SignReply reply;
  if (!is_from_here(call) || !portmap_.sign_out(request->brick)) {
    reply.op_ret = -1;
    reply.op_errno = EINVAL;
  }
  call.reply_message(reply);
}

}  // namespace ashlar::glusterd
