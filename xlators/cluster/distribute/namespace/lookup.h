// TODO
#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/namespace/place.h"

namespace ashlar::distribute {

class Directories;
class LinktoRepair;
class ReplyEvaluator;

class NameLookup : Component {
 public:
  NameLookup(Context& context, ReplyEvaluator& evaluator, Directories& directories,
             LinktoRepair& linkto)
      : Component(context), evaluator_(evaluator), directories_(directories), linkto_(linkto) {}

  Result<Lookup::Reply> fop(Call& call, Lookup& op);
  Result<Place> find(Call& call, const Loc& loc, const Dict& xdata);
  Result<Lookup::Reply> discover(Call& call, Lookup& op);
  Result<Child> cached_of(Call& call, const InodePtr& inode);
  Result<Child> relocate(Call& call, const InodePtr& inode);
  Result<Void> check_partial_miss(const Place& miss, const Range& range) const;

 private:
  bool must_look_everywhere(const Layout& parent) const;
  Result<Place> look(Call& call, const Loc& loc, Child hashed, const std::optional<Range>& range,
                     const Dict& xdata);
  Result<bool> missed_in_range(Call& call, const Loc& loc, Child hashed, const Range& range,
                               const Error& miss);
  Result<Place> look_with_fresh_layout(Call& call, const Loc& loc, const Dict& xdata);
  Result<Place> confirm_miss(Call& call, const Loc& loc, Place place, const Dict& xdata);
  Result<Place> follow(Call& call, const Loc& loc, Child hashed, const Dict& xdata);
  Result<Void> adopt(Call& call, const Loc& loc, const Dict& xdata, Answers<Lookup>& answers);

  ReplyEvaluator& evaluator_;
  Directories& directories_;
  LinktoRepair& linkto_;
};

}  // namespace ashlar::distribute
