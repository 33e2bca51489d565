// TODO
#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/namespace/name_locks.h"
#include "xlators/cluster/distribute/namespace/place.h"

namespace ashlar::distribute {

class Directories;
class DirectoryHeal;
class Durability;
class MigrationSteps;
class NameLookup;
class ReplyEvaluator;

class LinktoRepair : Component {
 public:
  LinktoRepair(Context& context, Durability& durability, ReplyEvaluator& evaluator,
               Directories& directories, DirectoryHeal& heal, NameLocks& name_locks,
               NameLookup& lookup, MigrationSteps& steps)
      : Component(context),
        durability_(durability),
        evaluator_(evaluator),
        directories_(directories),
        heal_(heal),
        name_locks_(name_locks),
        lookup_(lookup),
        steps_(steps) {}

  Result<Place> repair(Call& call, const Loc& loc, const Dict& xdata);
  Result<Place> repair_locked(Call& call, const Loc& loc, Child hashed, const Dict& xdata);
  Result<Void> check_no_stray(const Loc& loc, const Place& place) const;
  Result<Iatt> make_linkto(Call& call, const Loc& loc, Child child, Child target, const Iatt& file);
  Result<Void> give_linkto(const Call& call, Child child, const Iatt& file);
  Result<Void> remove_linkto(Call& call, const Loc& loc, Child child, bool even_open = false);
  Result<Void> remove_final_linkto(Call& call, const Loc& loc, Child hashed);
  void drop_linkto(Call& call, const Loc& loc, Child child);
  Result<Void> confirm_name(Call& call, const Loc& loc, NamespaceLock& lock);
  Result<bool> recover_last_copy(Call& call, const Loc& loc, const Answers<Lookup>& answers);
  Result<bool> recover_if_last_copy(const Call& call, const Loc& loc, Child child);
  Result<bool> has_all_names(Call& call, const InodePtr& directory);

 private:
  Result<Place> repair_once(Call& call, const Loc& loc, Child hashed, const Dict& xdata,
                            bool& is_migrating);
  Result<bool> end_orphaned_migrations(Call& call, const Answers<Lookup>& answers);
  Result<bool> remove_links_under_directory(Call& caller, const Loc& loc, Child hashed,
                                            const Answers<Lookup>& answers);
  void remove_strays(Call& caller, const Loc& loc, Place& place, const Answers<Lookup>& answers);
  Result<Void> drop_linkto_unless_needed(Call& call, const Loc& loc, Child child);

  Durability& durability_;
  ReplyEvaluator& evaluator_;
  Directories& directories_;
  DirectoryHeal& heal_;
  NameLocks& name_locks_;
  NameLookup& lookup_;
  MigrationSteps& steps_;
};

}  // namespace ashlar::distribute
