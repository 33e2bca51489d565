// The rename fop, for files and for directories.
#pragma once

#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/namespace/name_component.h"
#include "xlators/cluster/distribute/namespace/place.h"

namespace ashlar::distribute {

class RemoveFops;
class RenameRecovery;

/// Renames without moving data. rename.cc and rename_directory.cc describe the steps.
class RenameFops : NameComponent {
 public:
  RenameFops(Components& parts, RemoveFops& remove, RenameRecovery& recovery)
      : NameComponent(parts), remove_(remove), recovery_(recovery) {}

  /// errors  as rename(2) · notconn: a subvolume that takes part is down
  /// cost  for a file 3 round trips on one subvolume and up to 9 across subvolumes; about 8 more
  ///       if this client has not seen the names as they are, or if another one holds a lock
  Result<Rename::Reply> fop(Call& call, Rename& op);

 private:
  struct FileRename;
  /// What an attempt leaves for its caller to do once the locks are released.
  struct Attempt {
    bool must_restart = false;   ///< The names have changed, or a subvolume lacks a parent.
    bool is_committing = false;  ///< The request of the commit point may have been sent.
    bool is_committed = false;
    std::pair<Gfid, Gfid> objects;           ///< What it has found under the two names.
    std::optional<RenameRecord> unfinished;  ///< The record, while it may be on a brick.
  };

  std::optional<Result<Rename::Reply>> rename_if_as_seen(Call& call, const Rename& op,
                                                         Attempt& attempt);
  std::optional<Place> place_if_plain(const Loc& loc, Child hashed,
                                      const Answers<Lookup>& answers) const;
  Result<Rename::Reply> rename_once(Call& call, Rename& op, Attempt& attempt);
  Result<Rename::Reply> conclude(Call& call, const Rename& op, Attempt& attempt,
                                 Result<Rename::Reply> reply);
  Result<Rename::Reply> rename_file(Call& call, const Rename& op, const Place& from,
                                    const Place& to, Attempt& attempt);
  Result<Rename::Reply> rename_locked(Call& call, const Rename& op, NamespaceLock& lock,
                                      const Place& from, const Place& to, Attempt& attempt);
  Dict flag_for(const Place& file, Child other, const Gfid& successor) const;
  Result<Void> prepare(Call& call, const FileRename& job, Attempt& attempt);
  Result<Rename::Reply> commit_rename(Call& call, const FileRename& job);
  Result<Void> link_hashed(Call& call, const FileRename& job, const RenameRecord& record);
  Result<Void> drop_name(Call& call, const Loc& name, Child child);
  Result<Void> clean_up(Call& call, const FileRename& job, Attempt& attempt);
  Result<Rename::Reply> rename_directory(Call& call, const Rename& op, const Place& target,
                                         Attempt& attempt);
  Result<std::optional<DirectoryView>> locked_directory(Call& call, const Loc& loc, Child home);
  bool sync_renamed_copies(const Call& call, const Loc& name, const std::vector<Child>& moved);
  Result<Rename::Reply> rename_copies(const Rename& op, NamespaceLock& lock,
                                      const DirectoryView& source,
                                      const std::optional<DirectoryView>& victim,
                                      std::vector<Child>& moved);

  RemoveFops& remove_;
  RenameRecovery& recovery_;
};

}  // namespace ashlar::distribute
