// Gathers what the decision about a name needs to know.
#pragma once

#include "xlators/cluster/replicate/heal/name/locked_name.h"

namespace ashlar::replicate {

/// It only reads from the children.
class NameSurveyor : LockedName {
 public:
  explicit NameSurveyor(const LockedName& name) : LockedName(name) {}

  Result<NameState> survey(ChildSet sources, const HealRequest& request, bool awaits_recovery);

 private:
  Result<Void> find_unique_objects(NameState& state);
  Result<cluster::NameEvidence> gather_evidence(const NameState& state);
};

}  // namespace ashlar::replicate
