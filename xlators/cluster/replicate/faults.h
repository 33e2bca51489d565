// Fault marks, which list an object for heal without blaming a replica.
#pragma once

#include "xlators/cluster/replicate/group.h"

// A fault mark records a problem that blame cannot express, because every replica has every change:
//
//   data word   some replica of the file has a block that cannot be read
//   entry word  some name in the directory is in split brain
//
// The mark is a large count in the dirty xattr. It keeps the object in the brick's index and in
// heal info, but has no effect on which replicas are good. GlusterFS takes it for an interrupted
// change, and also compares the replicas.
namespace ashlar::replicate {

/// True when some child has the mark.
bool has_fault(const Witnesses& witnesses, ChangeType type);
/// Sets the mark on those children of `witnesses` that lack it. Needs no lock. A child that refuses
/// is logged; the mark on one child is enough.
/// cost  0 or 1 round trip. Suspends.
void mark_fault(Group& group, const InodePtr& inode, ChangeType type, const Witnesses& witnesses);
/// Removes the marks that `witnesses` show. The caller holds the healers' lock.
/// cost  0 or 1 round trip. Suspends. errors  a child's
Result<Void> clear_fault(Group& group, Call& call, const InodePtr& inode, ChangeType type,
                         const Witnesses& witnesses);

}  // namespace ashlar::replicate
