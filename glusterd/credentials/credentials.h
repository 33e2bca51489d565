// Credentials: the commands that secure the pool and manage grants, and their checks.
#pragma once

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

class Credentials final : public Feature {
 public:
  OperationGroups operations() const override;
  void check(Services& services, const NodeFacts& facts, Findings& findings) override;
};

}  // namespace ashlar::glusterd
