// Serializes the operations of one client on the same name.
#pragma once

#include <set>
#include <string>
#include <tuple>

#include "core/sync.h"
#include "xlators/cluster/distribute/child.h"

namespace ashlar::distribute {

/// The names that operations of this graph have locked. A replicated subvolume can lose a name lock
/// one connection at a time while it stays up. Operations of one client must still exclude each
/// other then.
class LocalNames {
 public:
  using Name = std::tuple<Child, Gfid, std::string>;
  /// Suspends until no other operation of this graph has the name. Not interruptible.
  void take(const Name& name) {
    Shield shield;
    freed_.wait_until([&] { return !taken_.contains(name); });
    taken_.insert(name);
  }
  bool is_taken(const Name& name) const { return taken_.contains(name); }
  void free(const Name& name) {
    taken_.erase(name);
    freed_.notify_all();
  }

 private:
  std::set<Name> taken_;
  Condition freed_;
};

}  // namespace ashlar::distribute
