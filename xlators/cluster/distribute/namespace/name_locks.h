// The namespace lock, which serializes changes of a name across clients and subvolumes.
#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/namespace/lock_set.h"

namespace ashlar::distribute {

class Directories;

/// While this is held, no other holder changes what these names lead to or where they hash to.
/// Mkdir, rmdir, rename, heal and every change that involves a linkto file take it. A create,
/// unlink or link that involves only the hashed subvolume does not, because the brick serializes
/// those.
struct NamespaceLock {
  LockSet locks;
  std::vector<Child> hashed;  ///< Of each name, as the layouts on disk have it.
  Call call = {};             ///< The caller, guarded by `locks`. Work under the lock uses it.
};

/// Takes namespace locks.
class NameLocks : Component {
 public:
  NameLocks(Context& context, Directories& directories)
      : Component(context), directories_(directories) {}

  /// Locks the names, and checks that the layouts on disk still hash them to the locked subvolumes.
  /// A layout that has changed is read again.
  /// order   for each name a read lock on the parent's layout, then the entry lock. All clients
  ///         lock names in the order of (subvolume, parent, name), which prevents deadlock. Ask for
  ///         no other lock of this graph while holding one of these.
  /// errors  notconn: a hashed subvolume is down · io: the layout keeps changing
  /// Suspends; cost  2 round trips for each name
  Result<NamespaceLock> lock_names(Call& call, const std::vector<Loc>& names);

 private:
  Result<bool> lock_and_check(Call& call, const std::vector<Loc>& names, NamespaceLock& out);

  Directories& directories_;
};

}  // namespace ashlar::distribute
