// The rename fop, for files and for directories.
#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/namespace/place.h"

namespace ashlar::distribute {

class Directories;
class DirectoryHeal;
class Durability;
class LinktoRepair;
class MigrationSteps;
class NameLocks;
class NameLookup;
class RemoveFops;
struct NamespaceLock;

/// Renames without moving data. rename.cc and rename_directory.cc describe the steps.
class RenameFops : Component {
 public:
  RenameFops(Context& context, Durability& durability, Directories& directories,
             DirectoryHeal& heal, NameLocks& name_locks, NameLookup& lookup, LinktoRepair& linkto,
             MigrationSteps& steps, RemoveFops& remove)
      : Component(context),
        durability_(durability),
        directories_(directories),
        heal_(heal),
        name_locks_(name_locks),
        lookup_(lookup),
        linkto_(linkto),
        steps_(steps),
        remove_(remove) {}

  /// errors  as rename(2) · notconn: a subvolume that takes part is down
  /// cost  about 9 round trips if everything is on one subvolume, else about 15
  Result<Rename::Reply> fop(Call& call, Rename& op);

 private:
  struct FileRename;
  Result<Rename::Reply> rename_file(Call& call, Rename& op, const Place& from, const Place& to,
                                    bool& must_restart);
  Result<Rename::Reply> commit_rename(Call& call, const FileRename& job);
  Result<Rename::Reply> rename_and_sync(Call& call, const FileRename& job, Rename& op, Child child);
  Result<Void> prepare_names(Call& call, const FileRename& job);
  void unflag_renamed(Call& call, const FileRename& job);
  Result<Rename::Reply> rename_across(Call& call, const FileRename& job);
  Result<Void> drop_name(Call& call, const FileRename& job, const Loc& name, Child child,
                         const Gfid& gfid);
  void drop_later(const Call& caller, const FileRename& job, Child child, const Gfid& gfid);
  Result<Void> drop_link(Call& caller, const Loc& name, Child child, const Gfid& gfid);
  Result<Void> drop_old_link(Call& caller, const Loc& name, Child child, const Gfid& gfid);
  Result<Void> clean_up(Call& call, const FileRename& job);
  Result<Rename::Reply> rename_directory(Call& call, Rename& op);
  Result<std::optional<DirectoryView>> locked_directory(Call& call, const Loc& loc, Child home);
  Result<Rename::Reply> rename_copies(Call& call, const Rename& op, const NamespaceLock& lock,
                                      const DirectoryView& source,
                                      const std::optional<DirectoryView>& victim,
                                      std::vector<Child>& moved);
  bool rename_back(Call& call, const Rename& op, const std::vector<Child>& moved,
                   const std::optional<DirectoryView>& victim, const Dict& victim_xattrs);

  Durability& durability_;
  Directories& directories_;
  DirectoryHeal& heal_;
  NameLocks& name_locks_;
  NameLookup& lookup_;
  LinktoRepair& linkto_;
  MigrationSteps& steps_;
  RemoveFops& remove_;
};

}  // namespace ashlar::distribute
