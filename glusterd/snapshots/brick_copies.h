// Removes the copies in a brick's .glusterfs, and restores a stopped brick from one. A running
// brick makes the copies (protocol/snapshot.h). See docs/internals/snapshots.md.
#pragma once

#include <string>
#include <vector>

#include "core/gfid.h"
#include "core/result.h"

/// Everything blocks, follows no symbolic link below the brick, and can be repeated after a crash
/// or an error. Calls for one brick must not overlap. An error's detail names path and cause.
namespace ashlar::capture {

/// Removes a snapshot_path() or a clone_path(), finished or not. It need not exist. No process may
/// serve it.
Result<Void> remove_copy(const std::string& path);

/// Removes the brick's snapshots other than `kept`, finished or not, and the data that restores
/// have replaced. `kept` must include a snapshot that the brick has yet to be restored from.
Result<Void> remove_leftovers(const std::string& brick, const std::vector<Gfid>& kept);

/// Replaces the content of the brick with the snapshot, which ceases to exist. The brick keeps its
/// volume ID, its other snapshots and its clones. Neither may be served meanwhile, and the brick
/// must not start until this has succeeded. Once it has, further calls with the same `id` do
/// nothing. The old content takes space until remove_leftovers().
/// cost    one rename for each entry of the two root directories, and a few syncs
/// errors  noent: the brick does not have the snapshot, and is unchanged
Result<Void> restore_brick(const std::string& brick, const Gfid& id);

}  // namespace ashlar::capture
