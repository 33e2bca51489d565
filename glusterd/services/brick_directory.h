// Operations on a brick's directory on this node: validate it, claim it for a volume, release it,
// and set its initial heal xattrs. Every function blocks and must be offloaded.
#pragma once

#include <string>
#include <vector>

#include "core/gfid.h"
#include "core/storage/brick_xattrs.h"
#include "glusterd/state/command_error.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// Returns the path with symbolic links and redundant slashes resolved, as far as it exists.
std::string real_path_of(const std::string& path);

/// Validates the directory of a new brick, creates it if only the last component is missing, and
/// fills in real_path, mount_dir and fsid. For the user form, it also closes the parent directory
/// to other users, if that has no other purpose and no directory above it is closed.
/// errors  GlusterFS's texts · the directory or this process does not fit the form
Outcome<Void> prepare_brick(Brick& brick, XattrForm form, const std::string& working_directory,
                            bool force);

struct DirectoryContents {
  /// The sorted entries, without a brick's own directories and an empty lost+found.
  std::vector<std::string> names;
  bool has_gfids = false;  ///< An entry has been part of a volume.
};
/// A directory that does not exist has no contents.
Result<DirectoryContents> read_directory_contents(const std::string& path);

/// Checks that the file system and this process can store xattrs of this form.
/// errors  GlusterFS's texts
Outcome<Void> check_xattrs(const Brick& brick, XattrForm form);

/// Returns why this process lacks the privileges to read the brick in `path`, which may be intact.
/// The text is empty if it has them, and also if the directory is no brick or its disk fails.
std::string missing_privileges(const std::string& path);

/// Whether a directory above `path` keeps other users out. The owner of a file could otherwise
/// change its user.* xattrs on the brick.
bool has_private_ancestor(const std::string& path);

/// Sets the volume-id xattr on the directory and calls declare_brick_new().
Outcome<Void> claim_brick_directory(const Brick& brick, const Gfid& volume_id, XattrForm form,
                                    bool force);

/// Records in `.glusterfs` that the brick needs no comparison before its first start.
Outcome<Void> declare_brick_new(const Brick& brick);

/// To be called before a brick starts. Marks it for a complete heal if its set is redundant, and it
/// has neither been declared new nor been served before. errors  the brick must not start
Outcome<Void> distrust_unknown_brick(const Volume& volume, const Brick& brick);

/// Sets trusted.afr.dirty on the root of an empty replica, so that no client treats the replica as
/// authoritative before it is healed.
Outcome<Void> set_dirty_xattr(const Brick& brick);

/// Makes the brick blame the empty replicas of its replica set, for use when the brick process
/// cannot do so. Adds all_changes() to each pending xattr in `counters`, and adds the root to the
/// heal index.
Outcome<Void> add_pending_xattrs(const Brick& brick, const std::vector<std::string>& counters,
                                 bool is_granular);

/// Returns null, with errno set, if the directory's volume id cannot be read.
Gfid read_volume_id(const std::string& path);

/// Reads the trusted.gfid of `path`, which is in the brick at `root`. Returns null if it has none,
/// or if it cannot be read.
Gfid read_gfid_in(const std::string& root, const std::string& path);

/// Whether the directory has a volume-id xattr, or may have one that this process cannot read.
bool has_volume_id(const std::string& path);

/// Whether the directory is on the root file system, or would be if it were created.
bool is_on_root_file_system(const std::string& path);

/// Whether any of the bricks has shards in its `.shard` directory.
bool has_shards(const std::vector<Brick>& bricks);

/// Undoes prepare_brick() and claim_brick_directory() for that volume. Any other contents stay.
/// With `was_missing`, it also removes the directory if that is empty.
void release_brick_directory(const std::string& path, const Gfid& volume_id, bool was_missing);

/// Checks that the directory belongs to the volume. With `force`, a missing volume id is set, and a
/// missing directory returns false (the brick cannot start) instead of an error. A brick of a
/// redundant volume whose id was missing is marked for a complete heal. An id is never set on a
/// plain disk if the volume requires encryption; that returns false too, as does a lack of
/// privileges.
Outcome<bool> check_brick_start(const Volume& volume, const Brick& brick, bool force);

/// Records a dispersed brick's position in its set at the first start, and compares it at each
/// later one. At another position, its fragments would decode to wrong data without an error.
/// errors  the directory has the files of another position
Outcome<Void> claim_fragment_position(const Volume& volume, const Brick& brick);

/// What `volume status detail` shows about a brick's file system. Unknown fields are empty or 0.
struct FileSystemFacts {
  std::string type, device, mount_options;
  std::uint64_t block_size = 0, bytes_total = 0, bytes_free = 0, inodes_total = 0, inodes_free = 0;
  std::uint64_t bytes_unusable = 0;  ///< The part of `bytes_free` that a brick cannot fill.
};
FileSystemFacts file_system_of(const std::string& path);

}  // namespace ashlar::glusterd
