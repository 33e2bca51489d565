// Serves the portmap procedures: sign in, sign out and port by brick.
#include "glusterd/services/portmap_program.h"

#include <cerrno>

namespace ashlar::glusterd {
namespace {

/// How long a query waits for a brick that is starting.
constexpr Nanos sign_in_wait = std::chrono::seconds(10);

template <class M>
Result<M> arguments_of(IncomingCall& call) {
  XdrReader in(call.arguments());
  return xdr::read<M>(in);
}

// Only root on this node may register ports. Any other user could send clients to a server of
// their own, which would then receive the volume's credentials.
void refuse_unprivileged(IncomingCall& call) {
  Log("management")
      .warning("{} may not change the port of a brick: it is not root on this node",
               call.connection().peer().text);
  call.reply_message(msg::SignReply{.op_ret = -1, .op_errno = EPERM});
}

}  // namespace

void PortmapProgram::serve(IncomingCall& call) {
  const bool is_privileged = call.connection().peer().is_privileged;
  switch (call.procedure()) {
    case msg::port_by_brick:
      return port_by_brick(call);
    case msg::sign_in:
      return is_privileged ? sign_in(call) : refuse_unprivileged(call);
    case msg::sign_out:
      return is_privileged ? sign_out(call) : refuse_unprivileged(call);
    default:
      return call.refuse(onc::AcceptStatus::procedure_unavailable);
  }
}

void PortmapProgram::expect_new_bricks() {
  expects_until_ = Lane::current().now() + std::chrono::seconds(2);
}

void PortmapProgram::port_by_brick(IncomingCall& call) {
  const auto request = arguments_of<msg::PortByBrickRequest>(call);
  if (!request) return call.refuse(onc::AcceptStatus::garbage_arguments);
  const auto has_signed_in = [&] { return ever_signed_in_.contains(request->brick); };
  arrived_.wait_until(has_signed_in, expects_until_);
  arrived_.wait_until([&] { return has_signed_in() || !is_starting_(request->brick); },
                      Lane::current().now() + sign_in_wait);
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
  if (request->port < 1 || request->port > UINT16_MAX)
    return call.reply_message(msg::SignReply{.op_ret = -1, .op_errno = EINVAL});
  const auto port = static_cast<std::uint16_t>(request->port);
  portmap_.sign_in(&call.connection(), request->brick, port, request->pid);
  ever_signed_in_.insert(request->brick);
  arrived_.notify_all();
  call.reply_message(msg::SignReply{});
  signed_in_(request->brick, port);
}

void PortmapProgram::sign_out(IncomingCall& call) {
  const auto request = arguments_of<msg::SignOutRequest>(call);
  if (!request) return call.refuse(onc::AcceptStatus::garbage_arguments);
  msg::SignReply reply;
  if (!portmap_.sign_out(request->brick)) {
    reply.op_ret = -1;
    reply.op_errno = EINVAL;
  }
  call.reply_message(reply);
}

}  // namespace ashlar::glusterd
