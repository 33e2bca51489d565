// Syncs that order changes on different subvolumes against power loss.
//
// Each brick has its own journal, so a later change on one subvolume can survive while an earlier
// change on another is lost. Whenever a step destroys something that only an earlier step on
// another subvolume replaces, the earlier step is synced first
// (docs/internals/migration-recovery.md).
#pragma once

#include <cstdint>
#include <map>

#include "xlators/cluster/distribute/component.h"

namespace ashlar::distribute {

/// `sync_file` and `sync_directory` serve migrations and obey the option ensure-durability. The
/// other methods always sync.
class Durability : Component {
 public:
  explicit Durability(Context& context) : Component(context) {}

  /// Syncs a name that the subvolume has just given to the file `gfid`.
  /// errors  notconn, io: the name may or may not be there. Suspends; cost 1 round trip
  Result<Void> sync_new_name(const Call& call, const Loc& name, const Gfid& gfid, Child child);
  /// Sends an unlink to the subvolume that has the data, and syncs it if the request asks for that.
  /// Suspends; cost 1 round trip, 2 with the sync
  Result<Unlink::Reply> unlink_on(Child child, Call& call, Unlink& op);
  /// After a sync of a file on `cached`. On a local file system that also commits the new
  /// directories above the file; here a lookup needs their copies on the other subvolumes, too. A
  /// subvolume that is down does not fail the sync of a file that lies elsewhere.
  /// Suspends; cost 0, or 1 round trip for the first file that is synced in a new directory
  Result<Void> sync_new_parent(const Call& call, Inode& file, Child cached);
  /// Precedes the link or the rename of a file into another directory. The file is lost to lookups
  /// if a power loss takes that directory from its hashed subvolume, whichever client has made it.
  /// Suspends; cost 0, or 1 round trip for the first such change in the directory
  Result<Void> sync_destination(const Call& call, const InodePtr& directory);
  /// Notes that a file has got a name in another directory, on a subvolume that has not synced it.
  void note_move(Child child) { ++moves_[child].made; }
  /// Precedes the removal of a directory from its hashed subvolume. A power loss could otherwise
  /// put a file that this client has moved out back into a directory that no lookup finds.
  /// Suspends; cost 0, or 1 round trip after such a move
  Result<Void> sync_moves(const Call& call, const InodePtr& parent, Child hashed);
  /// Syncs the data, attributes and xattrs of a regular file on one subvolume. Suspends; cost 1
  /// round trip
  Result<Void> sync_file(const Call& call, const FdPtr& fd, Child child);
  Result<Void> sync_file(const Call& call, const InodePtr& inode, Child child);
  /// Syncs the names that a migration has made or removed, and the layout. Suspends; cost 1 round
  /// trip
  Result<Void> sync_directory(const Call& call, const InodePtr& inode, Child child);
  /// Syncs a directory on one subvolume. A brick commits all its earlier metadata changes with it,
  /// which is the only way to sync a symbolic link or a device. Suspends; cost 1 round trip
  Result<Void> commit_names(const Call& call, const InodePtr& directory, Child child);

 private:
  struct Moves {
    std::uint64_t made = 0, synced = 0;
  };
  std::map<Child, Moves> moves_;
};

}  // namespace ashlar::distribute
