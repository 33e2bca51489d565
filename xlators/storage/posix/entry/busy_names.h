// BusyNames: lets only one fop at a time create or remove a given name in a directory.
//
// Such a fop takes several system calls. Without this, a rename could replace an object that was
// created after the rename had examined the target, and leave that object's handle behind.
#pragma once

#include <algorithm>
#include <vector>

#include "core/inode.h"
#include "core/sync.h"

namespace ashlar::posix {

/// On the lane. cost  a scan of the names in use, of which the brick admits a few dozen
class BusyNames {
 public:
  /// Holds one name, or both names of a rename, which must outlive it. The constructor suspends
  /// until both are free and then takes them together, so that two renames cannot deadlock.
  class Lock {
   public:
    Lock(BusyNames& names, const Loc& first, const Loc& second)
        : names_(names), first_(first), second_(second) {
      const Shield shield;
      names.released_.wait_until([this] {
        return std::ranges::none_of(names_.locks_, [this](const Lock* other) {
          return other->holds(first_) || other->holds(second_);
        });
      });
      names.locks_.push_back(this);
    }
    Lock(BusyNames& names, const Loc& name) : Lock(names, name, name) {}
    ~Lock() {
      std::erase(names_.locks_, this);
      names_.released_.notify_all();
    }
    Lock(const Lock&) = delete;
    Lock& operator=(const Lock&) = delete;

   private:
    bool holds(const Loc& loc) const {
      return (loc.parent == first_.parent && loc.name == first_.name) ||
             (loc.parent == second_.parent && loc.name == second_.name);
    }

    BusyNames& names_;
    const Loc &first_, &second_;
  };

 private:
  std::vector<const Lock*> locks_;
  Condition released_;
};

}  // namespace ashlar::posix
