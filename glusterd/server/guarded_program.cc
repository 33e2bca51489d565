// Lists the calls that a client's credential permits, and refuses the others.
#include "glusterd/server/guarded_program.h"

#include "rpc/codec/reports.h"

namespace ashlar::glusterd {

bool GuardedProgram::is_within_grant(const IncomingCall& call, const std::string& volume) const {
  XdrReader in(call.arguments());
  const auto is_granted = [&](std::string_view volfile_id) {
    return access_.volume_of(std::string(volfile_id)) == volume;
  };
  if (is_call(call, msg::programs::handshake, msg::getspec)) {
    const auto request = xdr::read<msg::GetspecRequest>(in);
    return request && is_granted(request->key);
  }
  if (is_call(call, msg::programs::handshake, msg::get_volume_info)) {
    const auto request = xdr::read<msg::GetInfoRequest>(in);
    return request && is_granted(request->dict.dict.get_text("volname").value_or(""));
  }
  if (is_call(call, msg::report_program, msg::post_reports)) {
    const auto request = xdr::read<msg::ReportRequest>(in);
    return request && is_granted(request->volfile_id);
  }
  // A port is no secret, and the process behind it checks the credential again.
  return is_call(call, msg::programs::portmap, msg::port_by_brick) ||
         is_call(call, msg::programs::handshake, msg::handshake_ping);
}

void GuardedProgram::serve(IncomingCall& call) {
  const Result<PoolAccess::Caller> caller = access_.admit(call.connection().transport());
  if (caller && (!caller->volume || is_within_grant(call, *caller->volume)))
    return inner_.serve(call);
  const auto code =
      static_cast<std::int32_t>(caller ? admission::other_volume : caller.error().code);
  if (is_call(call, msg::programs::portmap, msg::port_by_brick))
    return call.reply_message(msg::PortByBrickReply{.op_ret = -1, .op_errno = code});
  if (!is_call(call, msg::programs::handshake, msg::getspec))
    return call.refuse(onc::AcceptStatus::procedure_unavailable);
  Log("management")
      .warning("a client on {} gets no volfile: {}", call.connection().peer().host,
               caller ? "its credential is for another volume" : caller.error().detail);
  call.reply_message(msg::GetspecReply{.op_ret = -1, .op_errno = code});
}

}  // namespace ashlar::glusterd
