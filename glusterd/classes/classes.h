// StorageClasses: the commands of `volume class`. The runs themselves are in rebalance/.
#pragma once

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

std::span<const Operation> volume_class_operations();

class StorageClasses final : public Feature {
 public:
  OperationGroups operations() const override { return {volume_class_operations()}; }
  void check(Services& services, const NodeFacts& facts, Findings& all) override;
  void describe_volume(Services& services, const VolumeRecord& record,
                       nlohmann::json& page) override;
};

}  // namespace ashlar::glusterd
