// Glusterd: owns all components of the management daemon and runs them from startup to shutdown.
#pragma once

#include <vector>

#include "core/real_lane.h"
#include "glusterd/console/console.h"
#include "glusterd/console/listener.h"
#include "glusterd/events/event_log.h"
#include "glusterd/events/report_program.h"
#include "glusterd/events/webhooks.h"
#include "glusterd/health/health.h"
#include "glusterd/monitor/monitor.h"
#include "glusterd/pool/pool.h"
#include "glusterd/recycle/daemon.h"
#include "glusterd/s3/gateway.h"
#include "glusterd/server/cli_server.h"
#include "glusterd/server/listener.h"
#include "glusterd/server/provisioner_server.h"
#include "glusterd/services/bricks.h"
#include "glusterd/services/creation_journal.h"
#include "glusterd/services/handshake_program.h"
#include "glusterd/services/hooks.h"
#include "glusterd/services/portmap_program.h"
#include "glusterd/services/server_quorum.h"
#include "glusterd/snapshots/snapshot_daemon.h"
#include "glusterd/spares/spares.h"
#include "glusterd/store/cluster.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::glusterd {

class Glusterd {
 public:
  /// `settings` must outlive this object.
  Glusterd(RealLane& lane, const Settings& settings);

  /// Starts all components, calls `ready`, and serves until SIGTERM or SIGINT. Bricks keep running
  /// afterwards. Suspends.
  /// errors  a file in the working directory is damaged · an address is in use
  Result<Void> run(const std::function<void()>& ready);

 private:
  std::vector<Component*> components();
  void wake_components();
  Result<Void> bring_up();
  Result<Void> listen();
  void forward_hooks();
  void listen_to_signals();
  bool is_brick_starting(const std::string& path);
  void record_port(const std::string& path, std::uint16_t port);
  void end(const char* why);

  RealLane& lane_;
  const Settings& settings_;
  const Log log_{"management"};
  DiskOps disk_;
  Store store_;
  Cluster cluster_;
  EventLog events_;
  Webhooks webhooks_;
  ReportProgram reports_;
  CreationJournal journal_;
  const ThisNode node_;
  Pool pool_;
  Portmap portmap_;
  Bricks bricks_;
  OrphanRollback orphan_rollback_;
  ServerQuorum quorum_;
  SelfHeal self_heal_;
  Rebalances rebalances_;
  Snapshots snapshots_;
  GeorepSupervisor georep_;
  Quotas quotas_;
  Spares spares_;
  VolumeDaemons recycle_daemons_{lane_, cluster_, recycle_daemon(settings_, bricks_)};
  VolumeDaemons snapshot_daemons_{lane_, cluster_, snapshot_daemon(settings_, portmap_)};
  VolumeDaemons s3_gateways_{lane_, cluster_, s3_gateway(settings_, cluster_)};
  Monitor monitor_;
  Health health_{services_};
  ConsoleListener console_listener_{services_};
  Hooks hooks_;
  GraphCheck graph_check_;
  PortmapProgram portmap_program_;
  HandshakeProgram handshake_;
  History history_;
  Services services_;
  CliServer cli_;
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
