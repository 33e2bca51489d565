// TODO
#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/namespace/place.h"

namespace ashlar::distribute {

class Directories;
class DirectoryHeal;
class Durability;
class LinktoRepair;
class MigrationClient;
class NameLocks;
class NameLookup;
class Placement;

class CreateFops : Component {
 public:
  CreateFops(Context& context, Placement& placement, Durability& durability,
             Directories& directories, DirectoryHeal& heal, NameLocks& name_locks,
             NameLookup& lookup, LinktoRepair& linkto, MigrationClient& migration)
      : Component(context),
        placement_(placement),
        durability_(durability),
        directories_(directories),
        heal_(heal),
        name_locks_(name_locks),
        lookup_(lookup),
        linkto_(linkto),
        migration_(migration) {}

  template <class F>
  Result<typename F::Reply> make(Call& call, F& op);
  Result<Mkdir::Reply> fop(Call& call, Mkdir& op);
  Result<Link::Reply> fop(Call& call, Link& op);

 private:
  void demand_range(Dict& xdata, const Range& range) const;
  void place_anew(Call& call, const Loc& loc);
  template <class F>
  Result<typename F::Reply> make_at(Call& call, F& op, Child hashed, const Layout& layout);
  template <class F>
  Result<typename F::Reply> make_elsewhere(Call& call, F& op, Child target);
  Result<Mkdir::Reply> make_directory(Call& call, Mkdir& op, Child hashed);
  Result<Create::Reply> open_existing(Call& call, Create& op, const Place& place);
  template <class F>
  Result<typename F::Reply> at_checked(Child hashed, Call& call, F& op, const Loc& loc,
                                       const Range& range);
  Result<Link::Reply> link_elsewhere(Call& call, Link& op, Child cached);

  Placement& placement_;
  Durability& durability_;
  Directories& directories_;
  DirectoryHeal& heal_;
  NameLocks& name_locks_;
  NameLookup& lookup_;
  LinktoRepair& linkto_;
  MigrationClient& migration_;
};

}  // namespace ashlar::distribute
