// Monitor: serves /metrics for Prometheus and /healthz for health checks. It collects the state of
// this node only.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "glusterd/georep/supervisor.h"
#include "glusterd/monitor/http_server.h"
#include "glusterd/quota/quotas.h"
#include "glusterd/rebalance/rebalance.h"
#include "glusterd/report/metrics_text.h"
#include "glusterd/report/node_facts.h"
#include "glusterd/services/bricks.h"
#include "glusterd/services/disk_watch.h"
#include "glusterd/services/self_heal.h"
#include "glusterd/services/server_quorum.h"

namespace ashlar::glusterd {

class Monitor {
 public:
  /// The arguments must outlive this object.
  Monitor(Lane& lane, const Settings& settings, Cluster& cluster, Pool& pool, Bricks& bricks,
          SelfHeal& self_heal, Rebalances& rebalances, ServerQuorum& quorum, const Quotas& quotas,
          const GeorepSupervisor& georep);

  /// Makes /metrics begin with what `more` writes. It may suspend.
  void add_metrics(std::function<void(MetricsText&)> more) { more_metrics_ = std::move(more); }
  /// Passes the requests for all other paths to `pages`.
  void set_pages(HttpServer::Answer pages) { pages_ = std::move(pages); }
  /// Also reports on these recycle daemons, which must outlive this object.
  void watch_recycle(const VolumeDaemons& daemons) { recycle_daemons_ = &daemons; }
  /// Also reports on these S3 gateways, which must outlive this object.
  void watch_s3(const VolumeDaemons& gateways) { s3_gateways_ = &gateways; }
  /// Asks one of them. Call watch_s3() first. Takes a second at most. Suspends.
  S3Facts s3_gateway(const std::string& volume) const {
    return ask_s3_gateway(*s3_gateways_, volume);
  }

  /// Listens on the unix socket, and on the TCP port if the settings have one. An address that is
  /// unavailable is retried in the background, because bricks must start without it. Suspends.
  /// errors  the run directory cannot be created
  Result<Void> listen();
  /// The reason for each address at which the monitor does not listen yet.
  std::vector<std::string> listen_failures() const;
  /// Ends the HTTP requests in progress and accepts no more. Suspends.
  void stop_serving();
  /// Suspends.
  void close();

  /// Returns the node's state, cached for `max_age`. Takes at most two seconds. Suspends.
  NodeFacts collect(Nanos max_age = std::chrono::seconds(1));

 private:
  bool try_to_listen(const Endpoint& endpoint);
  HttpReply answer(const HttpRequest& request);
  std::string metrics();
  void collect_volumes(NodeFacts& facts);
  void collect_disks(NodeFacts& facts);
  bool has_option(const BrickFacts& brick, std::string_view key) const;
  Result<nlohmann::json> ask_brick(const BrickFacts& brick, msg::BrickOpProc procedure,
                                   const nlohmann::json& question, Nanos wait);
  void ask_for_traffic(NodeFacts& facts);
  void ask_for_profiles(NodeFacts& facts);
  void ask_for_checksums(NodeFacts& facts);
  void ask_for_heals(NodeFacts& facts);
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
  const VolumeDaemons* s3_gateways_ = nullptr;
  std::function<void(MetricsText&)> more_metrics_;
  HttpServer::Answer pages_;
  DiskWatch disks_;
  const Log log_{"management"};
  HttpServer server_;
  std::map<std::string, std::string> listen_failures_;  // by endpoint
  Nursery listen_retries_;
  Mutex collecting_;
  NodeFacts latest_;
  Nanos collected_at_ = never;  // `never` before the first collection
};

}  // namespace ashlar::glusterd
