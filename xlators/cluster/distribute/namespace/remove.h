// The fops that remove a name: unlink and rmdir.
#pragma once

#include "xlators/cluster/distribute/namespace/name_component.h"
#include "xlators/cluster/distribute/namespace/name_locks.h"
#include "xlators/cluster/distribute/namespace/place.h"

namespace ashlar::distribute {

class OpenFiles;
struct DirectoryView;

/// The namespace locks of some names, and the file locks of the files that have them.
struct LockedNames {
  LockSet files;  ///< The file locks that were taken before `lock`, which has the others.
  NamespaceLock lock;
  std::vector<Place> places;  ///< For each name.
};

/// Removes a name from every subvolume that has it, in an order that is safe if the client dies.
class RemoveFops : NameComponent {
 public:
  RemoveFops(Components& parts, OpenFiles& open_files)
      : NameComponent(parts), open_files_(open_files) {}

  /// cost  on the hashed subvolume 1 round trip, or 2 without a hint; elsewhere 6
  Result<Unlink::Reply> fop(Call& call, Unlink& op);
  /// errors  notconn: a subvolume is down · notempty
  /// cost  5 round trips; 9 if the caller has no inode or the copies need repair
  Result<Rmdir::Reply> fop(Call& call, Rmdir& op);
  /// Takes the name from the file on its own subvolume.
  using RemoveName = std::function<Result<Unlink::Reply>(const Place&)>;
  /// Carries out `op` under the file lock and the namespace lock. `remove` is its commit point.
  /// Suspends; cost 5 round trips and that of `remove`
  Result<Unlink::Reply> remove_locked(Call& call, const Unlink& op, const RemoveName& remove);
  /// An unlink with unlink_keys::keeps_last. The file lock makes all bricks of a set see such
  /// removals in the same order, so that they agree on the last name. Suspends
  Result<Unlink::Reply> unlink_unless_last(Call& call, Unlink& op);
  /// Locks the names and whichever files have them by then. `seen` is what an earlier lookup has
  /// found. If the first name has no file, or a name has a directory, not all files may be locked.
  /// A file other than the first may also lack its lock because of an error.
  /// Suspends; cost 2 round trips for each name, 1 for the files, and those of the lookups
  Result<LockedNames> lock_with_files(Call& call, const std::vector<Loc>& names,
                                      std::vector<Place> seen);
  /// Call before removing a name: anything else under it would bring the name back. That can be a
  /// leftover that `repair_locked` could not remove, or the other end of a migration that was
  /// interrupted or abandoned.
  /// errors  notconn · those of the subvolume. Suspends; cost 0, or 1 to 2 round trips
  Result<Void> remove_other_holders(Call& call, const Loc& loc, const Place& place);
  /// Checks that the directory holds nothing but stale linkto files and orphaned copies of
  /// directories, and removes those.
  /// errors  notempty · those of subvolumes, all of which must answer. Suspends; cost 2 round trips
  Result<Void> check_empty(Call& call, const InodePtr& inode);

 private:
  Result<Unlink::Reply> unlink_at_hashed(Call& call, Unlink& op, Child hashed, const Gfid& wanted,
                                         bool& is_done);
  Result<Unlink::Reply> unlink_locked(Call& call, Unlink& op);
  Result<Unlink::Reply> lock_and_unlink(Call& call, const Unlink& op, const RemoveName& remove);
  Result<Void> remove_hidden_files(Call& call, const Unlink& op, const Place& place);
  Result<Unlink::Reply> unlink_file(Call& call, const Unlink& op, const Place& place,
                                    const RemoveName& remove);
  Result<Rmdir::Reply> rmdir_locked(Call& call, Rmdir& op, const Gfid& gfid, bool& is_in_doubt);
  std::optional<Result<Rmdir::Reply>> rmdir_if_consistent(Call& call, Rmdir& op, bool& is_in_doubt);
  Result<Rmdir::Reply> remove_copies(Call& call, Rmdir& op, const NamespaceLock& lock,
                                     const DirectoryView& view, const Dict& xattrs,
                                     bool& is_in_doubt);
  Result<Void> check_entries(
      Call& call, const InodePtr& inode, bool is_anonymous,
      const std::function<Result<Void>(Call&, Child, const DirEntry&)>& check);
  Result<Void> check_entry(Call& call, const InodePtr& inode, Child child, const DirEntry& entry);
  Result<Void> remove_if_stale(Call& call, const Loc& loc, Child child);

  OpenFiles& open_files_;
  /// In the last rmdir, every subvolume has confirmed compound_keys::before_rmdir.
  bool has_rmdir_steps_ = false;
};

}  // namespace ashlar::distribute
