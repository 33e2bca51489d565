// Monitor: serves /metrics for Prometheus and /healthz for health checks. Each glusterd reports on
// its own node only.
#pragma once

#include <string>
#include <vector>

#include "glusterd/georep/supervisor.h"
#include "glusterd/monitor/disk_watch.h"
#include "glusterd/monitor/http_server.h"
#include "glusterd/monitor/node_facts.h"
#include "glusterd/quota/quotas.h"
#include "glusterd/rebalance/rebalance.h"
#include "glusterd/services/bricks.h"
#include "glusterd/services/self_heal.h"
#include "glusterd/services/server_quorum.h"

namespace ashlar::glusterd {

class Monitor {
 public:
  /// The arguments must outlive this object.
  Monitor(Lane& lane, const Settings& settings, Cluster& cluster, Pool& pool, Bricks& bricks,
          SelfHeal& self_heal, Rebalances& rebalances, ServerQuorum& quorum, const Quotas& quotas,
          const GeorepSupervisor& georep);

  /// Also reports on these recycle daemons, which must outlive this object.
  void watch_recycle(const VolumeDaemons& daemons) { recycle_daemons_ = &daemons; }
  /// Listens on the unix socket, and on the TCP port if the settings have one. Suspends.
  /// errors  as listen_transport
  Result<Void> listen();
  /// Suspends.
  void close();

  /// Returns the node's state, cached for one second. Takes at most three seconds. Suspends.
  NodeFacts collect();

 private:
  HttpReply answer(std::string_view path);
  void collect_volumes(NodeFacts& facts);
  void collect_disks(NodeFacts& facts);
  void ask_for_profiles(NodeFacts& facts);
  void ask_for_checksums(NodeFacts& facts);
  void ask_for_journals(NodeFacts& facts);

  Lane& lane_;
  const Settings& settings_;
  Cluster& cluster_;
  Pool& pool_;
  Bricks& bricks_;
  SelfHeal& self_heal_;
  Rebalances& rebalances_;
  ServerQuorum& quorum_;
  const Quotas& quotas_;
  const GeorepSupervisor& georep_;
  const VolumeDaemons* recycle_daemons_ = nullptr;
  DiskWatch disks_;
  HttpServer server_;
  Mutex collecting_;
  NodeFacts latest_;
  Nanos collected_at_ = never;  // `never` before the first collection
};

}  // namespace ashlar::glusterd
