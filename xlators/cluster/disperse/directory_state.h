// Tells which members of a directory's lock can be trusted for its names.
#pragma once

#include "xlators/cluster/disperse/transaction/held_lock.h"

namespace ashlar::disperse {

/// The bricks on which the locked directory is on a new disk, and may still lack any name.
inline ChildSet unfilled_in(const HeldLock& held) {
  ChildSet found;
  for (const std::size_t child : held.locked() & held.answered()) {
    const EcXattrs& xattrs = held.xattrs_of(child);
    const bool is_new_root =
        held.inode()->is_root() && xattrs.version.is_zero() && !held.version().is_zero();
    if (is_new_root || xattrs.is_unfilled()) found.add(child);
  }
  return found;
}

/// The members that may have missed synced changes of names: they have `outdated_bit`, or have
/// gone back in time.
inline ChildSet outdated_in(const Group& group, const HeldLock& held) {
  if (!held.inode()->is_dir()) return {};
  ChildSet found = group.needed_although_reverted(held.members());
  for (const std::size_t child : held.members())
    if (held.xattrs_of(child).is_outdated()) found.add(child);
  return found;
}

/// Those of `members` that lack a committed change of names, although they have the version.
inline ChildSet behind_in(const HeldLock& held, ChildSet members) {
  if (!held.inode()->is_dir()) return {};
  return without_late_commit(members, [&](std::size_t child) { return held.xattrs_of(child); });
}

/// Whether bricks with the same version of a directory may have lost different changes of it, and
/// too few of them are verified to decide.
inline bool are_names_in_doubt(const Group& group, ChildSet members) {
  return !(group.prefer_verified(members) & group.unverified()).empty();
}

/// Whether cluster::NameRecovery must decide the names on which the bricks differ.
inline bool needs_name_recovery(const Group& group, const HeldLock& held) {
  return are_names_in_doubt(group, held.members()) || !outdated_in(group, held).empty();
}

}  // namespace ashlar::disperse
