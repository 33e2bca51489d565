// Lists the calls that a client may make. Every other call is reserved for the nodes.
#include "glusterd/server/guarded_program.h"

#include "protocol/keys.h"
#include "rpc/codec/reports.h"
#include "rpc/witness/messages.h"

namespace ashlar::glusterd {

/// A port is no secret, and the process behind it admits its clients itself. The portmap program
/// lets only root on this node register one. The witness demands the volume's password.
bool GuardedProgram::needs_no_volume(const IncomingCall& call) const {
  return id() == msg::witness_program ||
         is_call(call, msg::programs::handshake, msg::handshake_ping) ||
         is_call(call, msg::programs::portmap, msg::port_by_brick) ||
         is_call(call, msg::programs::portmap, msg::sign_in) ||
         is_call(call, msg::programs::portmap, msg::sign_out);
}

/// errors  badmsg: the arguments are malformed · perm: the call is not about one volume
Result<std::string> GuardedProgram::volfile_id_of(const IncomingCall& call) const {
  XdrReader in(call.arguments());
  if (is_call(call, msg::programs::handshake, msg::getspec)) {
    if (const auto request = xdr::read<msg::GetspecRequest>(in)) return request->key;
  } else if (is_call(call, msg::programs::handshake, msg::get_volume_info)) {
    if (const auto request = xdr::read<msg::GetInfoRequest>(in))
      return std::string(request->dict.dict.get_text("volname").value_or(""));
  } else if (is_call(call, msg::report_program, msg::post_reports)) {
    if (const auto request = xdr::read<msg::ReportRequest>(in)) return request->volfile_id;
  } else {
    return fail(Errno::perm);
  }
  return fail(Errno::badmsg);
}

/// Suspends.
Result<Void> GuardedProgram::admit(IncomingCall& call) {
  TRY(const PoolAccess::Caller caller, access_.admit(call.connection().transport()));
  if (caller.is_node || needs_no_volume(call)) return Void{};
  TRY(const std::string volume,
      volfile_id_of(call).transform([&](const auto& id) { return access_.volume_of(id); }));
  if (!caller.volume) return hosts_.admit_client(call.connection().peer(), volume);
  if (volume == *caller.volume) return Void{};
  return fail(admission::other_volume, "glusterd", "its credential is for another volume");
}

void GuardedProgram::serve(IncomingCall& call) {
  const Result<Void> admitted = admit(call);
  if (admitted) return inner_.serve(call);
  const Error& error = admitted.error();
  const auto code = static_cast<std::int32_t>(error.code);
  if (error == Errno::badmsg) return call.refuse(onc::AcceptStatus::garbage_arguments);
  if (is_call(call, msg::programs::portmap, msg::port_by_brick))
    return call.reply_message(msg::PortByBrickReply{.op_ret = -1, .op_errno = code});
  if (!is_call(call, msg::programs::handshake, msg::getspec))
    return call.refuse(onc::AcceptStatus::procedure_unavailable);
  msg::GetspecReply reply{.op_ret = -1, .op_errno = code};
  if (error == Errno::acces) reply.xdata.dict.set_text(handshake_keys::refusal, error.detail);
  if (admission::is_refusal(error.code))
    Log("management")
        .warning("a client on {} gets no volfile: {}", call.connection().peer().host, error.detail);
  call.reply_message(reply);
}

}  // namespace ashlar::glusterd
