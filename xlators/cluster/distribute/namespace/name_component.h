// NameComponent: the base of the components that add, remove, rename and repair names.
#pragma once

#include "xlators/cluster/distribute/component.h"

namespace ashlar::distribute {

class Directories;
class DirectoryHeal;
class Durability;
class LinktoRepair;
class MigrationSteps;
class NameLocks;
class NameLookup;
class ReplyEvaluator;
struct Components;
struct NamespaceLock;

/// Adds the services that a change of names needs.
class NameComponent : protected Component {
 public:
  explicit NameComponent(Components& parts);

 protected:
  Durability& durability_;
  ReplyEvaluator& evaluator_;
  Directories& directories_;
  DirectoryHeal& heal_;
  NameLocks& name_locks_;
  NameLookup& lookup_;
  LinktoRepair& linkto_;
  MigrationSteps& steps_;
};

}  // namespace ashlar::distribute
