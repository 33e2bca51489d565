// Glusterd: owns all components of the management daemon and runs them from startup to shutdown.
#pragma once

#include "core/runtime/real_lane.h"
#include "glusterd/console/console.h"
#include "glusterd/server/cli_server.h"
#include "glusterd/server/listener.h"
#include "glusterd/server/provisioner_server.h"
#include "glusterd/services/portmap_program.h"
#include "rpc/witness/witness.h"

namespace ashlar::glusterd {

/// Constructs all features.
void add_features(Services& services);

class Glusterd {
 public:
  /// `settings` must outlive this object.
  Glusterd(RealLane& lane, const Settings& settings);

  /// Starts all components, calls `ready`, and serves until SIGTERM or SIGINT. Bricks keep running
  /// afterwards, unless glusterd is the command of a container. Suspends.
  /// errors  a file in the working directory is damaged · an address is in use
  Result<Void> run(const std::function<void()>& ready);

 private:
  void wake_components();
  Result<Void> bring_up();
  void forget_votes_of_deleted_volumes();
  Result<Void> listen();
  void forward_hooks();
  void listen_to_signals();
  bool is_brick_starting(const std::string& path);
  void record_port(const std::string& path, std::uint16_t port);
  void end(const char* why);

  RealLane& lane_;
  const Settings& settings_;
  const Log log_{"management"};
  Services services_{lane_, settings_};
  PortmapProgram portmap_program_;
  Witness witness_;
  History history_{settings_.log_directory + "/cmd_history.log"};
  CliServer cli_{services_, history_};
  ProvisionerServer provisioners_{services_, cli_, history_};
  Console console_{services_, cli_, history_};
  ManagementListener listener_;
  Nursery nursery_;
  bool has_started_bricks_ = false;
  bool is_ending_ = false;
  Condition ended_;
  Condition pool_changed_;  // its configuration, or the connection to a peer
};

}  // namespace ashlar::glusterd
