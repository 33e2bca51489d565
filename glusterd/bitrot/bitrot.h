// Bitrot: the commands of bitrot detection, and the state of this node's checksums.
#pragma once

#include <cstdint>

#include "glusterd/commands/reporting.h"

namespace ashlar::glusterd {

struct ChecksumFacts {
  bool is_enabled = false, is_paused = false, is_renewing = false, is_overdue = false;
  std::uint64_t damaged_files = 0, unprotected_files = 0, found_blocks = 0, repaired_blocks = 0;
  std::uint64_t last_scrub_s = 0;
};

class Bitrot final : public Feature {
 public:
  OperationGroups operations() const override;
  void collect(Services& services, NodeFacts& facts) override;
  void check(Services& services, const NodeFacts& facts, Findings& all) override;
  void add_metrics(Services& services, const NodeFacts& facts, MetricsText& out) const override;

 private:
  FactsByBrick<ChecksumFacts> bricks_;
};

}  // namespace ashlar::glusterd
