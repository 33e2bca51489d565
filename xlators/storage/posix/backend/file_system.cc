// The table of file systems.
#include "xlators/storage/posix/backend/file_system.h"

#include <fmt/format.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

#include <filesystem>

#include "core/storage/files.h"

namespace ashlar::posix {
namespace {

constexpr std::uint32_t zfs_magic = 0x2fc12fc1;

/// ext2, and ext4 without its journal, have the same magic number as ext4. Only the driver of ext4
/// can tell, and a device about which it says nothing counts as having no journal.
bool has_ext4_journal(dev_t device) {
  std::error_code error;
  const std::filesystem::path disk = std::filesystem::read_symlink(
      fmt::format("/sys/dev/block/{}:{}", major(device), minor(device)), error);
  if (error) return false;
  const Result<std::string> task =
      read_file(fmt::format("/sys/fs/ext4/{}/journal_task", disk.filename().string()));
  return task && !task->starts_with("<none>");
}

}  // namespace

Result<FileSystem> FileSystem::of(int fd) {
  struct statfs disk{};
  struct stat st{};
  if (::fstatfs(fd, &disk) != 0 || ::fstat(fd, &st) != 0) return fail(last_errno());
  switch (static_cast<std::uint32_t>(disk.f_type)) {
    case XFS_SUPER_MAGIC:
      return FileSystem{.commit = Commit::fsync_of_a_change,
                        .has_ordered_journal = true,
                        .commits_with_any_file = true};
    case EXT4_SUPER_MAGIC:
      return FileSystem{.commit = Commit::fsync_of_a_change,
                        .has_ordered_journal = has_ext4_journal(st.st_dev),
                        .has_one_xattr_block = true};
    case BTRFS_SUPER_MAGIC:  // It can commit one file ahead of earlier changes.
      return FileSystem{.commit = Commit::btrfs_transaction, .syncs_bare_directories = true};
    case TMPFS_MAGIC:  // Nothing survives a power loss.
      return FileSystem{.has_ordered_journal = true};
    case zfs_magic:  // See zfs_link, dmu_offset_next, dmu_object_size_from_db and zfs_write.
      return FileSystem{.commits_to_link_tmpfile = true,
                        .commits_to_find_holes = true,
                        .counts_blocks_late = true,
                        .caches_direct_writes = true};
    default:
      return FileSystem{};
  }
}

}  // namespace ashlar::posix
