// Orders changes on different subvolumes against power loss.
//
// Each brick has its own journal, so a later change on one subvolume can survive while an earlier
// change on another is lost. Whenever a step destroys something that only an earlier step on another
// subvolume replaces, the earlier step is synced first (docs/rebalance.md, "Power loss").
#include <fcntl.h>

#include "xlators/cluster/distribute/distribute.h"

namespace ashlar::distribute {

/// Syncs the data, attributes and xattrs of a regular file on one subvolume. Suspends; cost 1 round trip
Result<Void> Distribute::sync_file(const Call& caller, const FdPtr& fd, Child child) {
  if (!options_.ensure_durability) return Void{};
  Call call = as_root(caller);
  Fsync sync{.fd = fd};
  TRY_VOID(at(child, call, sync));
  return Void{};
}

Result<Void> Distribute::sync_file(const Call& call, const InodePtr& inode, Child child) {
  return sync_file(call, Fd::anonymous(inode, O_RDWR), child);
}

/// Syncs the entries and the layout of a directory on one subvolume. A brick commits all its earlier
/// metadata changes with it, which is the only way to sync a symbolic link or a device.
/// Suspends; cost 1 round trip
Result<Void> Distribute::sync_directory(const Call& caller, const InodePtr& inode, Child child) {
  if (!options_.ensure_durability) return Void{};
  Call call = as_root(caller);
  Fsyncdir sync{.fd = Fd::anonymous(inode, O_RDONLY)};
  TRY_VOID(at(child, call, sync));
  return Void{};
}

/// Records that the data in one end of a migration does not count, so that it is never recovered
/// (last_copy.cc). The other end must be durable. Suspends; cost 1 round trip
Result<Void> Distribute::mark_disposable(const Call& caller, const InodePtr& inode, Child child) {
  Call call = as_root(caller);
  Setxattr mark{.loc = Loc::of(inode)};
  mark.dict.set_text(DictKey(xattrs_.move), std::string(Moving::disposable_mark));
  TRY_VOID(at(child, call, mark));
  return Void{};
}

/// Turns one end of a migration into a linkto file that power loss cannot turn back into the file.
/// The other end must be durable. Suspends; cost 3 round trips
Result<Void> Distribute::discard_copy(Call& call, const InodePtr& inode, Child child) {
  TRY_VOID(give_linkto_mode(call, inode, child));
  TRY_VOID(mark_disposable(call, inode, child));
  return sync_file(call, inode, child);
}

}  // namespace ashlar::distribute
