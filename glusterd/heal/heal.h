// Heal: the commands of self-heal, and its progress on this node.
#pragma once

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

std::span<const Operation> volume_heal_operations();
std::span<const Operation> heal_progress_operations();

class Heal final : public Feature {
 public:
  OperationGroups operations() const override {
    return {volume_heal_operations(), heal_progress_operations()};
  }
  void collect(Services& services, NodeFacts& facts) override;
  void add_metrics(Services& services, const NodeFacts& facts, MetricsText& out) const override;
};

}  // namespace ashlar::glusterd
