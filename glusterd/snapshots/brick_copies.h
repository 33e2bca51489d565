// Removes the copies in a brick's .glusterfs, and restores a stopped brick from one. A running
// brick makes the copies (protocol/snapshot.h). See docs/internals/snapshots.md.
#pragma once

#include <string>

#include "core/gfid.h"
#include "core/result.h"

/// Everything blocks, follows no symbolic link below the brick, and can be repeated after a crash
/// or an error. Calls for one brick must not overlap. An error's detail names path and cause.
namespace ashlar::capture {

/// Removes a snapshot_path() or a clone_path(), finished or not. It need not exist. No process may
/// serve it.
Result<Void> remove_copy(const std::string& path);

/// Removes the old content that restore_brick() has set aside.
Result<Void> remove_replaced(const std::string& brick);

/// Replaces the content of the brick with the snapshot, which ceases to exist. The brick keeps its
/// volume ID, its other snapshots and its clones, which may stay in use. The brick and this
/// snapshot must be stopped until this has succeeded. Once it has, further calls with the same `id`
/// do nothing. The old content takes space until remove_replaced().
/// cost    one rename for each entry of the two root directories, and a few syncs
/// errors  noent: the brick does not have the snapshot, and is unchanged
Result<Void> restore_brick(const std::string& brick, const Gfid& id);

/// Sets the content of a stopped brick aside, for the restore of a snapshot that the brick lacks.
/// The brick keeps what it would keep in restore_brick(), and its root has no other xattrs.
Result<Void> empty_brick(const std::string& brick, const Gfid& id);

}  // namespace ashlar::capture
