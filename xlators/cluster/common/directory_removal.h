// Finds the directory that an rmdir or rename removes, so that it can be locked.
#pragma once

#include "core/xlator.h"

namespace ashlar::cluster {

/// Looks up the directory of an rmdir that has only a name. The directory must be locked before it
/// is removed, or another client could create an entry in it on some children.
/// cost  0 or 1 round trip. Suspends.
/// errors  those of the lookup · notdir
inline Result<Void> resolve_directory(Xlator& group, Call& call, Rmdir& op) {
  if (op.loc.inode || !op.loc.parent) return Void{};
  Lookup look{.loc = Loc::of(op.loc.parent, op.loc.name)};
  TRY(const Lookup::Reply found, group.fop(call, look));
  if (!found.stat.is_dir()) return fail(Errno::notdir, group.name());
  op.loc.inode = group.inodes().intern(found.stat);
  return Void{};
}

/// Whether the fop removes a directory whose inode is known, and which is therefore locked.
template <class F>
bool removes_known_directory(const F& op) {
  if constexpr (std::same_as<F, Rmdir>) return static_cast<bool>(op.loc.inode);
  if constexpr (std::same_as<F, Rename>) return op.to.inode && op.to.inode->is_dir();
  return false;
}

}  // namespace ashlar::cluster
