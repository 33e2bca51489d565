// Names: makes a name on the secondary lead to the object that it leads to on the primary.
//
// A new file is filled in the parking directory, and gets its name with one rename, which also
// replaces the previous file. An object that loses its last name on the secondary, but still exists
// on the primary, is parked too. Its new name takes it from there, so a rename copies no data.
// So is a file that only a scan finds missing, for a week: the primary may have lost it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "xlators/features/georep/site.h"
#include "xlators/features/georep/source.h"

namespace ashlar::georep {

/// How much a change of a name may take away. A round allows more only when it has done all that
/// it can with less, so that a fail-over finds either the old objects or the new ones.
enum class Scope : std::uint8_t {
  additions,    ///< It adds a name, or replaces a file with another.
  directories,  ///< It moves or replaces a directory, or replaces a file with a directory.
  removals,     ///< It removes a name.
};

/// All members that return a Result suspend, and may run concurrently.
class Names {
 public:
  /// Makes the contents of `target` equal to those of the source, before it gets a name.
  using Fill = std::function<Result<Void>(const Source& source, const Iatt& target)>;

  Names(Site& primary, Site& secondary) : primary_(primary), secondary_(secondary) {}

  /// Reads which objects are parked.
  Result<Void> load();

  /// What make_equal() has found and done. It may have done a part of its work when it fails.
  struct Effects {
    Site::Found wanted, present;     ///< What the name led to on the primary and the secondary.
    Scope scope = Scope::additions;  ///< What the change needs.
    std::vector<Gfid> created;       ///< New objects that still lack their attributes.
    bool has_displaced = false;      ///< An object that may still be needed has lost the name.

    bool was_equal() const { return wanted && present && wanted->gfid == present->gfid; }
  };
  /// is_scanned  no record shows a change of the name
  /// errors  inprogress: the change needs a wider scope, or another name must be made equal first
  Result<Void> make_equal(const Name& name, Scope scope, bool is_scanned, const Fill& fill,
                          Effects& effects);
  /// Forgets which directories have names that they must leave.
  /// keeps_vanished  false while the administrator wants the secondary's contents replaced
  void begin_round(bool keeps_vanished) {
    leaving_.clear();
    keeps_vanished_ = keeps_vanished;
  }

  /// Creates the object as a parked one, unless the secondary has it already.
  Result<Iatt> provide(const Source& source, std::vector<Gfid>& created);

  /// The parked objects that are due to be examined.
  std::vector<Gfid> due(Nanos now);
  /// Removes a parked object that the secondary no longer needs.
  /// Returns the names that must leave a directory before it can be removed.
  Result<std::vector<Name>> discard_if_obsolete(const Gfid& gfid);
  bool is_parked(const Gfid& gfid) const { return parked_.contains(gfid); }
  /// Whether the file is parked and has never had a name.
  bool is_incomplete(const Gfid& gfid) const;
  std::size_t parked_count() const { return parked_.size(); }

 private:
  class ObjectLock;
  struct Parked {
    std::string suffix = {};  ///< What follows the gfid in its name.
    Nanos due{}, interval{};  ///< Of its next examination.
  };
  Name parking_name(const Gfid& gfid) const;
  Result<Site::Found> find_parked(const Gfid& gfid);
  Result<Iatt> create_parked(const Source& source, const Name* future_name);
  Result<Void> provide_directory(const Gfid& gfid, Effects& effects);
  Result<Void> confirm_absence(const Name& name);
  Result<Void> take_away(const Name& name, const Gfid& gfid, bool is_scanned, Effects& effects);
  Result<Void> keep_vanished(const Iatt& file, const Name& name);
  bool is_kept(const Gfid& gfid) const;
  Result<Void> keep_if_needed(const Iatt& file);
  Result<Void> give_to_file(const Name& name, const Source& source, const Iatt& replaced,
                            const Fill& fill, Effects& effects);
  Result<Void> give_to_directory(const Name& name, const Iatt& source, Scope scope,
                                 Effects& effects);
  Result<Void> move_directory(const Iatt& directory, const Name& from, const Name& to);

  Site& primary_;
  Site& secondary_;
  /// Includes every parked object, and those whose move has failed with an unknown outcome.
  std::map<Gfid, Parked> parked_;
  std::map<Gfid, Name> leaving_;  ///< Directories that have these names only on the secondary.
  bool keeps_vanished_ = false;
  const Log log_{"georep"};
  std::set<Gfid> locked_;
  Condition unlocked_;
  Mutex moving_directory_;
};

}  // namespace ashlar::georep
