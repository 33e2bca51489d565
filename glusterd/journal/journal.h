// ChangeJournals: the state of the change journals of this node's bricks.
#pragma once

#include <cstdint>

#include "glusterd/commands/reporting.h"

namespace ashlar::glusterd {

struct JournalFacts {
  bool is_failing = false;
  std::uint64_t records = 0, gaps = 0, bytes = 0, bytes_max = 0, age_s = 0;
};

class ChangeJournals final : public Feature {
 public:
  void collect(Services& services, NodeFacts& facts) override;
  void check(Services& services, const NodeFacts& facts, Findings& all) override;
  void add_metrics(Services& services, const NodeFacts& facts, MetricsText& out) const override;

 private:
  FactsByBrick<JournalFacts> bricks_;
};

}  // namespace ashlar::glusterd
