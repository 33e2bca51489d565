// The namespace lock, which serializes changes of a name across clients and subvolumes.
#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/layout/layout.h"
#include "xlators/cluster/distribute/namespace/lock_set.h"

namespace ashlar::distribute {

class Directories;

/// While this is held, no other holder changes what these names lead to or where they hash to.
/// Mkdir, rmdir, rename, heal and every change that involves a linkto file take it. A create,
/// unlink or link that involves only the hashed subvolume does not, because the brick serializes
/// those.
struct NamespaceLock {
  LockSet locks;
  std::vector<Child> hashed;       ///< Of each name, as the layouts on disk have it.
  Call call = {};                  ///< The caller, guarded by `locks`. Work under the lock uses it.
  std::vector<Range> ranges = {};  ///< For each name, the range by which it hashes there.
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
  /// Requests the locks of different names and the file locks of `files` at once, without waiting
  /// for any. The caller must confirm the layouts with `has_current_ranges` before it changes
  /// anything.
  /// errors  again: a lock is held · those of subvolumes. Suspends; cost 1 round trip
  Result<NamespaceLock> try_lock(Call& call, const std::vector<Loc>& names,
                                 const std::vector<std::pair<Child, InodePtr>>& files);
  /// Whether the layouts on disk hash the names to the subvolumes that `try_lock` has locked.
  /// Suspends; cost 1 round trip
  bool has_current_ranges(const NamespaceLock& lock, const std::vector<Loc>& names);

 private:
  Result<Void> hash_names(Call& call, const std::vector<Loc>& names, NamespaceLock& out);
  Result<bool> lock_and_check(Call& call, const std::vector<Loc>& names, NamespaceLock& out);

  Directories& directories_;
};

}  // namespace ashlar::distribute
