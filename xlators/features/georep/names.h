// Names: makes a name on the secondary lead to the object that it leads to on the primary.
//
// An object that loses its last name on the secondary, but still exists on the primary, is moved to
// the parking directory. Its new name takes it from there, so a rename copies no data.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "xlators/features/georep/site.h"

namespace ashlar::georep {

/// All members that return a Result suspend, and may run concurrently.
class Names {
 public:
  Names(Site& primary, Site& secondary) : primary_(primary), secondary_(secondary) {}

  /// Reads which objects are parked.
  Result<Void> load();

  /// What make_equal() has done. It may have done a part of its work when it fails.
  struct Effects {
    Gfid object;                 ///< What the name leads to on the primary; null if nothing.
    std::vector<Gfid> created;   ///< New, empty objects.
    bool has_displaced = false;  ///< An object that may still be needed has lost the name.
  };
  /// errors  inprogress: another name must be made equal first
  Result<Void> make_equal(const Name& name, Effects& effects);

  /// Returns the object on the secondary. If it is missing there, it is created as a parked object.
  Result<Iatt> provide(const Iatt& source, std::vector<Gfid>& created);

  /// The parked objects that are due to be examined.
  std::vector<Gfid> due(Nanos now);
  /// Removes a parked object that the secondary no longer needs.
  /// Returns the names that must leave a directory before it can be removed.
  Result<std::vector<Name>> discard_if_obsolete(const Gfid& gfid);
  bool is_parked(const Gfid& gfid) const { return parked_.contains(gfid); }
  std::size_t parked_count() const { return parked_.size(); }

 private:
  class ObjectLock;
  struct Examination {
    Nanos due{}, interval{};
  };
  Result<Void> take_away(const Name& name, const Gfid& gfid, Effects& effects);
  Result<Void> give(const Name& name, const Iatt& source, Effects& effects);
  Result<Void> create(const Name& name, const Iatt& source, std::vector<Gfid>& created);
  Result<Void> move(const Iatt& object, const Name& from, const Name& to);

  Site& primary_;
  Site& secondary_;
  /// Includes every parked object, and those whose move has failed with an unknown outcome.
  std::map<Gfid, Examination> parked_;
  std::set<Gfid> locked_;
  Condition unlocked_;
  Mutex moving_directory_;
};

}  // namespace ashlar::georep
