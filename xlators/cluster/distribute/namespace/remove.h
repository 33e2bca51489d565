// TODO
#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/namespace/place.h"

namespace ashlar::distribute {

class Directories;
class DirectoryHeal;
class Durability;
class LinktoRepair;
class MigrationSteps;
class NameLocks;
class NameLookup;
class ReplyEvaluator;

class RemoveFops : Component {
 public:
  RemoveFops(Context& context, Durability& durability, ReplyEvaluator& evaluator,
             Directories& directories, DirectoryHeal& heal, NameLocks& name_locks,
             NameLookup& lookup, LinktoRepair& linkto, MigrationSteps& steps)
      : Component(context),
        durability_(durability),
        evaluator_(evaluator),
        directories_(directories),
        heal_(heal),
        name_locks_(name_locks),
        lookup_(lookup),
        linkto_(linkto),
        steps_(steps) {}

  Result<Unlink::Reply> fop(Call& call, Unlink& op);
  Result<Rmdir::Reply> fop(Call& call, Rmdir& op);
  Result<Void> remove_other_holders(Call& call, const Loc& loc, const Place& place);
  Result<Void> check_empty(Call& call, const InodePtr& inode);

 private:
  Result<Unlink::Reply> unlink_at_hashed(Call& call, Unlink& op, Child hashed, const Gfid& wanted,
                                         bool& is_done);
  Result<Unlink::Reply> unlink_locked(Call& call, Unlink& op);
  Result<Unlink::Reply> unlink_file(Call& call, Unlink& op, const Place& place);
  Result<Rmdir::Reply> rmdir_locked(Call& call, Rmdir& op, const Gfid& gfid, bool& is_lost);
  Result<Void> check_entry(Call& call, const InodePtr& inode, Child child, const DirEntry& entry);

  Durability& durability_;
  ReplyEvaluator& evaluator_;
  Directories& directories_;
  DirectoryHeal& heal_;
  NameLocks& name_locks_;
  NameLookup& lookup_;
  LinktoRepair& linkto_;
  MigrationSteps& steps_;
};

}  // namespace ashlar::distribute
