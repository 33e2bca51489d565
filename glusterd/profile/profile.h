// Profiles: `volume profile`, `volume top`, and the counters of this node's bricks as metrics.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "glusterd/commands/reporting.h"

namespace ashlar::glusterd {

struct FopFacts {
  std::string name;
  std::uint64_t calls = 0;
  double seconds = 0;
};

struct ProfileFacts {
  std::uint64_t read_bytes = 0, written_bytes = 0;
  std::vector<FopFacts> fops;
};

class Profiles final : public Feature {
 public:
  OperationGroups operations() const override;
  void collect(Services& services, NodeFacts& facts) override;
  void add_metrics(Services& services, const NodeFacts& facts, MetricsText& out) const override;

 private:
  FactsByBrick<ProfileFacts> bricks_;
};

}  // namespace ashlar::glusterd
