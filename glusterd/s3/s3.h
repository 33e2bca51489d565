// S3Gateways: runs this node's S3 gateways, and reports on them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "glusterd/commands/services.h"
#include "glusterd/services/volume_daemons.h"
#include "protocol/s3/status.h"

namespace ashlar::glusterd {

struct S3Facts {
  std::string volume;
  std::int64_t pid = -1;  // -1 if no process runs
  bool has_answered = false;
  /// If the gateway has not answered, `failure` says why and the counters are unknown.
  s3::GatewayStatus status = {};

  bool is_online() const { return status.failure.empty(); }
};

class S3Gateways final : public Feature {
 public:
  /// A gateway runs on every node of the pool while S3 is enabled.
  explicit S3Gateways(Services& services);

  std::vector<Component*> components() override { return {&daemons_}; }
  OperationGroups operations() const override;
  void collect(Services& services, NodeFacts& facts) override;
  void check(Services& services, const NodeFacts& facts, Findings& all) override;
  void add_metrics(Services& services, const NodeFacts& facts, MetricsText& out) const override;
  const char* section_name() const override { return "s3"; }
  Outcome<nlohmann::json> volume_section(Services& services, const VolumeRecord& record) override;
  Outcome<nlohmann::json> node_section(Services& services, const NodeName& node) override;

  /// Asks the gateway of one volume. Takes a second at most. Suspends.
  S3Facts ask(const std::string& volume) const;

 private:
  VolumeDaemons daemons_;
  std::vector<S3Facts> gateways_;  // those that should run
};

}  // namespace ashlar::glusterd
