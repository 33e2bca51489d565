// GuardedProgram: passes on only the calls that PoolAccess admits. The listener wraps every RPC
// program in one.
#pragma once

#include "glusterd/services/pool_access.h"
#include "rpc/connection.h"

namespace ashlar::glusterd {

class GuardedProgram final : public Program {
 public:
  /// The arguments must outlive this object.
  GuardedProgram(Program& inner, const PoolAccess& access)
      : Program(inner.id(), inner.name()), inner_(inner), access_(access) {}

  void serve(IncomingCall& call) override;
  bool is_ordered() const override { return inner_.is_ordered(); }
  void connection_lost(Connection& connection) override { inner_.connection_lost(connection); }
  void connection_ended(Connection& connection) override { inner_.connection_ended(connection); }

 private:
  bool is_call(const IncomingCall& call, msg::ProgramId program, std::uint32_t procedure) const {
    return id() == program && call.procedure() == procedure;
  }
  bool is_within_grant(const IncomingCall& call, const std::string& volume) const;

  Program& inner_;
  const PoolAccess& access_;
};

}  // namespace ashlar::glusterd
