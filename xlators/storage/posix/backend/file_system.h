// The differences between the file systems on which a brick can lie.
#pragma once

#include <cstdint>

#include "core/result.h"

namespace ashlar::posix {

/// The defaults describe an unknown file system.
struct FileSystem {
  /// The ways to make all earlier changes of metadata durable.
  enum class Commit : std::uint8_t { syncfs, fsync_of_a_change, btrfs_transaction };

  Commit commit = Commit::syncfs;
  /// A change of metadata survives a power loss only together with all earlier ones.
  bool has_ordered_journal = false;
  /// The fsync of a file whose xattrs have just changed commits all earlier changes of metadata.
  /// With its feature fast_commit, ext4 syncs only that file.
  bool commits_with_any_file = false;
  /// The fsync of a file makes the new directories above it durable without their xattrs.
  bool syncs_bare_directories = false;
  /// All xattrs of an object must fit into one block.
  bool has_one_xattr_block = false;
  /// Linking an O_TMPFILE waits until all changes of the file system are on the disk.
  bool commits_to_link_tmpfile = false;
  /// So does the search for a hole in a file that has changed.
  bool commits_to_find_holes = false;
  /// st_blocks shows a write only some seconds later.
  bool counts_blocks_late = false;
  /// Neither O_DIRECT nor sync_file_range(2) makes a write wait for the disk.
  bool caches_direct_writes = false;

  /// Describes the file system of `fd`. Blocks. errors  those of fstatfs(2) and fstat(2)
  static Result<FileSystem> of(int fd);
};

}  // namespace ashlar::posix
