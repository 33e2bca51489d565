// Salvage: the commands for the files that repairs have removed (docs/guide/salvage.md).
#pragma once

#include "glusterd/commands/feature.h"

namespace ashlar::glusterd {

class Salvage final : public Feature {
 public:
  OperationGroups operations() const override;
  /// Reports the dispersed files that were rolled back.
  void check(Services& services, const NodeFacts& facts, Findings& findings) override;
};

}  // namespace ashlar::glusterd
