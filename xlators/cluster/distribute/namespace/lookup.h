// Finds the subvolume that has a name or a gfid.
#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/namespace/place.h"

namespace ashlar::distribute {

class Directories;
class LinktoRepair;
class ReplyEvaluator;

/// Looks up without locks, and calls LinktoRepair when the replies are inconsistent.
class NameLookup : Component {
 public:
  NameLookup(Context& context, ReplyEvaluator& evaluator, Directories& directories,
             LinktoRepair& linkto)
      : Component(context), evaluator_(evaluator), directories_(directories), linkto_(linkto) {}

  /// By name as `find`, by gfid as `discover`.
  /// errors  noent · stale, with "gfid-changed": the name leads to another object than the caller
  ///         expects · io · those of subvolumes
  Result<Lookup::Reply> fop(Call& call, Lookup& op);
  /// Looks up a name and repairs any inconsistency. A missing name is a Place too, not an error.
  /// errors  those of the hashed subvolume · io
  /// Suspends; cost 1 to 3 round trips, and 1 more for the first miss in a directory
  Result<Place> find(Call& call, const Loc& loc, const Dict& xdata);
  /// Looks up a gfid on all subvolumes. Missing copies of a directory are not created here, because
  /// that needs the name.
  /// errors  stale, noent: no subvolume has it · notconn: no subvolume that is up has it
  /// Suspends; cost 1 round trip, and heal
  Result<Lookup::Reply> discover(Call& call, Lookup& op);
  /// The subvolume with the file's data, from the cache if possible.
  /// errors  as discover · perm: it is a directory. Suspends; cost 0 when known, else 1 round trip
  Result<Child> cached_of(Call& call, const InodePtr& inode);
  /// As `cached_of`, but always asks all subvolumes. Suspends; cost 1 round trip
  Result<Child> relocate(Call& call, const InodePtr& inode);
  /// Checks a miss to which a subvolume did not answer. `range` is the hashed subvolume's.
  /// errors  notconn: that subvolume may have the name, because no rebalance has completed this
  ///         directory or heal has changed its ranges
  Result<Void> check_partial_miss(const Place& miss, const Range& range) const;
  /// Whether a name that its hashed subvolume lacks can be on another subvolume.
  bool must_look_everywhere(const Layout& parent) const;

 private:
  Result<Place> look(Call& call, const Loc& loc, Child hashed, const std::optional<Range>& range,
                     const Dict& xdata);
  Result<bool> missed_in_range(Call& call, const Loc& loc, Child hashed, const Range& range,
                               const Error& miss);
  Result<bool> is_miss_final(Call& call, const InodePtr& parent, const Layout& layout,
                             const Place& miss);
  Result<Place> look_with_fresh_layout(Call& call, const Loc& loc, const Dict& xdata);
  Result<Place> confirm_miss(Call& call, const Loc& loc, Place place, const Dict& xdata);
  Result<Place> follow(Call& call, const Loc& loc, Child hashed, const Dict& xdata);
  Result<Void> resolve_renames(Call& call, const Loc& loc, std::optional<Child> hashed,
                               const Dict& xdata, Answers<Lookup>& answers);
  Result<Child> copy_with_name(const Call& caller, const InodePtr& file,
                               const std::vector<Child>& copies, Child latest);
  Result<Void> adopt(Call& call, const Loc& loc, const Dict& xdata, Answers<Lookup>& answers);

  ReplyEvaluator& evaluator_;
  Directories& directories_;
  LinktoRepair& linkto_;
};

}  // namespace ashlar::distribute
