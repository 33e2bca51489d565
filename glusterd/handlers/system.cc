// Handlers of the `system::` commands, which scripts and tools use.
#include <fmt/format.h>

#include "glusterd/handlers/handlers.h"

namespace ashlar::glusterd {
namespace {

std::unexpected<CommandError> unknown() { return refuse(""); }

Outcome<Json> getspec(Services& services, const Fields& fields) {
  TRY(const std::string key, fields.text("key"));
  const Spec spec = services.handshake.find_volfile(key, true, {0, op_version_max});
  if (!spec) return unknown();
  return Json{{"spec", *spec}};
}

Outcome<Json> getwd(Services& services, const Fields&) {
  return Json{{"wd", services.settings.working_directory}};
}

Outcome<Json> brick_port(Services& services, const Fields& fields) {
  TRY(const std::string brick, fields.text("brick"));
  const auto port = services.portmap.port_of(brick);
  if (!port) return unknown();
  return Json{{"port", *port}};
}

Outcome<Json> uuid_get(Services& services, const Fields&) {
  return Json{{"uuid", services.cluster.state().node.text()}};
}

Outcome<Json> uuid_reset(Services& services, const Fields&) {
  TRY_VOID(services.cluster.commit(ResetUuid{.uuid = services.lane.new_gfid()}));
  return Json::object();
}

// This glusterd has no peer state machine, so there are no transitions to show.
Outcome<Json> fsm_log(Services&, const Fields& fields) {
  TRY(const std::string peer, fields.text("peer"));
  if (!peer.empty()) return refuse(peer + " is not part of cluster");
  return Json{{"transitions", Json::array()}};
}

}  // namespace

std::span<const Operation> system_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::system_getspec, getspec, Access::inspect, false},
      {cli_protocol::op::system_getwd, getwd, Access::inspect, false},
      {cli_protocol::op::system_portmap, brick_port, Access::inspect, false},
      {cli_protocol::op::system_uuid_get, uuid_get, Access::inspect, false},
      {cli_protocol::op::system_uuid_reset, uuid_reset, Access::change, true},
      {cli_protocol::op::system_fsm_log, fsm_log, Access::inspect, false},
  };
  return operations;
}

}  // namespace ashlar::glusterd
