// The state of this node's S3 gateways, and their Prometheus metrics.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "glusterd/report/metrics_text.h"
#include "protocol/s3/status.h"

namespace ashlar::glusterd {

class VolumeDaemons;
struct ClusterState;

struct S3Facts {
  std::string volume;
  std::int64_t pid = -1;  // -1 if no process runs
  bool has_answered = false;
  /// If the gateway has not answered, `failure` says why and the counters are unknown.
  s3::GatewayStatus status = {};

  bool is_online() const { return status.failure.empty(); }
};

/// Asks the gateway of one volume. Takes a second at most. Suspends.
S3Facts ask_s3_gateway(const VolumeDaemons& gateways, const std::string& volume);
/// Asks all gateways that should run. Takes a second at most. Suspends.
std::vector<S3Facts> collect_s3_facts(const ClusterState& state, const VolumeDaemons& gateways);
/// Adds nothing if there are no gateways.
void add_s3_metrics(MetricsText& out, const std::vector<S3Facts>& gateways);

}  // namespace ashlar::glusterd
