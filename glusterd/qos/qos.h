// Qos: the commands for the quality-of-service rules, and the metrics of the rules.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "glusterd/commands/reporting.h"

namespace ashlar::glusterd {

/// The counters of one rule on one brick.
struct QosFacts {
  std::string volume, brick, who;
  std::uint64_t requests = 0, bytes = 0, delayed = 0;
};

class Qos final : public Feature {
 public:
  OperationGroups operations() const override;
  void collect(Services& services, NodeFacts& facts) override;
  void add_metrics(Services& services, const NodeFacts& facts, MetricsText& out) const override;

 private:
  std::vector<QosFacts> rules_;
};

}  // namespace ashlar::glusterd
