// GuardedProgram: passes on only the calls that PoolAccess and HostAccess admit. The listener wraps
// every RPC program in one.
#pragma once

#include "glusterd/services/network/host_access.h"
#include "glusterd/services/pool_access.h"
#include "rpc/connection.h"

namespace ashlar::glusterd {

class GuardedProgram final : public Program {
 public:
  /// The arguments must outlive this object.
  GuardedProgram(Program& inner, const PoolAccess& access, HostAccess& hosts)
      : Program(inner.id(), inner.name()), inner_(inner), access_(access), hosts_(hosts) {}

  void serve(IncomingCall& call) override;
  bool is_ordered() const override { return inner_.is_ordered(); }
  void connection_lost(Connection& connection) override { inner_.connection_lost(connection); }
  void connection_ended(Connection& connection) override { inner_.connection_ended(connection); }

 private:
  bool is_call(const IncomingCall& call, msg::ProgramId program, std::uint32_t procedure) const {
    return id() == program && call.procedure() == procedure;
  }
  bool needs_no_volume(const IncomingCall& call) const;
  Result<std::string> volfile_id_of(const IncomingCall& call) const;
  Result<Void> admit(IncomingCall& call);

  Program& inner_;
  const PoolAccess& access_;
  HostAccess& hosts_;
};

}  // namespace ashlar::glusterd
