// The RPC program "Gluster Portmap": bricks register their ports, and clients look them up.
#pragma once

#include <functional>
#include <set>

#include "glusterd/services/portmap.h"
#include "rpc/connection.h"

namespace ashlar::glusterd {

class PortmapProgram final : public Program {
 public:
  /// Called when the brick with this path has registered a port. May suspend.
  using SignedIn = std::function<void(const std::string& brick, std::uint16_t port)>;

  /// Whether the brick with this path is about to register a port.
  using IsStarting = std::function<bool(const std::string& brick)>;

  PortmapProgram(Portmap& portmap, SignedIn signed_in, IsStarting is_starting)
      : Program(msg::programs::portmap, "Gluster Portmap"),
        portmap_(portmap),
        signed_in_(std::move(signed_in)),
        is_starting_(std::move(is_starting)) {}

  void serve(IncomingCall& call) override;
  void connection_ended(Connection& connection) override { portmap_.connection_lost(&connection); }
  /// For the next two seconds, makes a query for a brick that has never signed in wait for that
  /// brick. Clients learn of new bricks before these listen, and a GlusterFS client retries only
  /// after three seconds, when files may already have migrated to the new brick.
  void expect_new_bricks();
  /// Makes the waiting queries check again whether their bricks are starting.
  void wake() { arrived_.notify_all(); }

 private:
  void port_by_brick(IncomingCall& call);
  void sign_in(IncomingCall& call);
  void sign_out(IncomingCall& call);

  Portmap& portmap_;
  const SignedIn signed_in_;
  const IsStarting is_starting_;
  std::set<std::string> ever_signed_in_;
  Nanos expects_until_{0};
  Condition arrived_;
};

}  // namespace ashlar::glusterd
