// The program "Gluster Portmap": bricks say where they listen, clients ask for it.
#pragma once

#include <functional>
#include <set>

#include "glusterd/services/portmap.h"
#include "rpc/connection.h"

namespace ashlar::glusterd {

/// source  `spec/wire.md` §2.3, §4.4, §9.2
class PortmapProgram final : public Program {
 public:
  /// A brick of this path listens on that port now. May suspend.
  using SignedIn = std::function<void(const std::string& brick, std::uint16_t port)>;

  PortmapProgram(Portmap& portmap, SignedIn signed_in)
      : Program(msg::programs::portmap, "Gluster Portmap"),
        portmap_(portmap),
        signed_in_(std::move(signed_in)) {}

  void serve(IncomingCall& call) override;
  void connection_ended(Connection& connection) override { portmap_.connection_lost(&connection); }
  bool is_unprivileged(std::uint32_t procedure) const override {
    return procedure == msg::port_by_brick;
  }
  /// Clients hear of new bricks before these listen, and those of GlusterFS ask again only after three seconds, by which time
  /// files may have moved there. So for a moment from now on, who asks for a brick that was never here waits for it.
  void expect_new_bricks();

 private:
  void port_by_brick(IncomingCall& call);
  void sign_in(IncomingCall& call);
  void sign_out(IncomingCall& call);

  Portmap& portmap_;
  const SignedIn signed_in_;
  std::set<std::string> ever_signed_in_;
  Nanos expects_until_{0};
  Condition arrived_;
};

}  // namespace ashlar::glusterd
