// Monitor: serves /metrics for Prometheus and /healthz for health checks. It collects the state of
// this node only.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>

#include "glusterd/commands/services.h"
#include "glusterd/monitor/http_server.h"
#include "glusterd/monitor/node_metrics.h"
#include "glusterd/services/disk_watch.h"

namespace ashlar::glusterd {

class Monitor final : public Feature {
 public:
  /// `services` must outlive this object.
  explicit Monitor(Services& services);

  void check(Services& services, const NodeFacts& facts, Findings& all) override;
  void add_metrics(Services& services, const NodeFacts& facts, MetricsText& out) const override;

  /// Makes /metrics begin with what `add` writes. It may suspend.
  void set_pool_metrics(std::function<void(MetricsText&)> add) { pool_metrics_ = std::move(add); }
  /// Passes the requests for all other paths to `pages`.
  void set_pages(HttpServer::Answer pages) { pages_ = std::move(pages); }

  /// Listens on the unix socket, and on the TCP port if the settings have one. An address that is
  /// unavailable is retried in the background, because bricks must start without it. Suspends.
  /// errors  the run directory cannot be created
  Result<Void> listen();
  /// Ends the HTTP requests in progress and accepts no more. Suspends.
  void stop_serving();
  /// Suspends.
  void close();

  /// Returns the node's state, cached for `max_age`. Takes at most two seconds. Suspends.
  NodeFacts node_facts(Nanos max_age = std::chrono::seconds(1));

 private:
  bool try_to_listen(const Endpoint& endpoint);
  HttpReply answer(const HttpRequest& request);
  std::string metrics(UnusedSeries unused);
  void collect_volumes(NodeFacts& facts);
  void collect_disks(NodeFacts& facts);
  void ask_for_traffic(NodeFacts& facts);

  Services& services_;
  std::function<void(MetricsText&)> pool_metrics_;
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
