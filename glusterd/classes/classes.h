// StorageClasses: the commands of `volume class`. The runs themselves are in rebalance/.
#pragma once

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

class StorageClasses final : public Feature {
 public:
  OperationGroups operations() const override;
  void check(Services& services, const NodeFacts& facts, Findings& all) override;
  const char* section_name() const override { return "classes"; }
  Outcome<nlohmann::json> volume_section(Services& services, const VolumeRecord& record) override;
};

}  // namespace ashlar::glusterd
