// Serializes the operations of one client on the same name.
#pragma once

#include <set>
#include <string>
#include <tuple>

#include "core/sync.h"
#include "xlators/cluster/distribute/child.h"

namespace ashlar::distribute {

/// Names that operations of this graph have for themselves. A subvolume of replicas can lose the lock of a name with its
/// connections, one after the other, while it stays up; within a client one operation waits for the other all the same.
class LocalNames {
 public:
  using Name = std::tuple<Child, Gfid, std::string>;
  /// Suspends until nobody here has it. Not interruptible.
  void take(const Name& name) {
    Shield shield;
    freed_.wait_until([&] { return !taken_.contains(name); });
    taken_.insert(name);
  }
  void free(const Name& name) {
    taken_.erase(name);
    freed_.notify_all();
  }

 private:
  std::set<Name> taken_;
  Condition freed_;
};

}  // namespace ashlar::distribute
