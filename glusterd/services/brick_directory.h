// A brick's directory on this node: whether it may become one, and marking it as one.
#pragma once

#include <string>
#include <vector>

#include "core/gfid.h"
#include "glusterd/state/command_error.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// Everything here blocks: offload.   source  `spec/cli.md` §7, §10

/// The path without trailing and double slashes, its symbolic links resolved as far as it exists.
std::string real_path_of(const std::string& path);

/// Checks the directory of a brick to be, makes it when only its last part is missing, and fills
/// in what is known of it (real_path, mount_dir, fsid).
/// errors  in GlusterFS's words
Outcome<Void> prepare_brick(Brick& brick, const std::string& working_directory, bool force);

/// Whether the file system keeps the attributes that bricks need.
/// errors  in GlusterFS's words
Outcome<Void> check_xattrs(const Brick& brick);

/// Writes the volume's id on the directory and makes `.glusterfs` in it.
Outcome<Void> claim_brick_directory(const Brick& brick, const Gfid& volume_id, bool force);

/// Marks the root of an empty copy, so that no client takes it for the truth before it is filled.
/// source  `spec/cluster.md` §3.14
Outcome<Void> set_dirty_xattr(const Brick& brick);

/// The brick, whose process does not note it, blames copies of its group that are empty. `counters` are their xattrs, of which one change
/// of everything is added; the heal daemon's index gets the root.
Outcome<Void> add_pending_xattrs(const Brick& brick, const std::vector<std::string>& counters,
                                 bool is_granular);

/// Whether the directory has the id of some volume.
bool has_volume_id(const std::string& path);

/// Whether any of them has pieces of sharded files.   source  `spec/cluster.md` §5.1
bool has_shards(const std::vector<Brick>& bricks);

/// Takes back what prepare_brick and claim_brick_directory did to the directory for that volume. What somebody
/// else put there stays. `was_missing`: the directory itself goes, too.
void release_brick_directory(const std::string& path, const Gfid& volume_id, bool was_missing);

/// Whether a volume may start on this directory. `force` gives it the id that it lacks, and lets
/// one that is missing pass: false then, the brick cannot be started.
Outcome<bool> check_brick_start(const Volume& volume, const Brick& brick, bool force);

/// What `volume status detail` shows of the file system below; fields that cannot be found are
/// empty or 0.
struct FileSystemFacts {
  std::string type, device, mount_options;
  std::uint64_t block_size = 0, bytes_total = 0, bytes_free = 0, inodes_total = 0, inodes_free = 0;
};
FileSystemFacts file_system_of(const std::string& path);

}  // namespace ashlar::glusterd
