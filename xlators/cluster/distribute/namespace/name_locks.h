// TODO
#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/namespace/lock_set.h"

namespace ashlar::distribute {

class Directories;

/// The namespace lock: nobody else who takes it changes what is under these names, nor where they
/// hash to, on any subvolume. Mkdir, rmdir, rename, heal, and every change that involves a linkto
/// file hold it; a change that one brick makes alone (create, unlink or link where the name hashes
/// to) does not, for there the brick itself decides.
struct NamespaceLock {
  LockSet locks;
  std::vector<Child> hashed;  ///< Of each name, as the layouts on disk have it.
};

class NameLocks : Component {
 public:
  NameLocks(Context& context, Directories& directories)
      : Component(context), directories_(directories) {}

  Result<NamespaceLock> lock_names(Call& call, const std::vector<Loc>& names);
  Result<Void> check_held(const NamespaceLock& lock);

 private:
  Result<bool> lock_and_check(Call& call, const std::vector<Loc>& names, NamespaceLock& out);

  Directories& directories_;
};

}  // namespace ashlar::distribute
