// Identifies the current mount of a file system, from the boot id and sysfs or statx(2).
#include "core/storage/mount_identity.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/btrfs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <filesystem>
#include <fstream>

#include "core/gfid.h"

namespace ashlar {
namespace {

/// STATX_MNT_ID_UNIQUE, which came with Linux 6.8.
constexpr unsigned statx_unique_mount_id = 0x4000;

std::string device_name(dev_t device) {
  std::error_code error;  // leaves the name empty
  const std::string link = fmt::format("/sys/dev/block/{}:{}", major(device), minor(device));
  return std::filesystem::read_symlink(link, error).filename();
}

std::string btrfs_uuid(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return {};
  btrfs_ioctl_fs_info_args info{};
  const bool is_known = ::ioctl(fd, BTRFS_IOC_FS_INFO, &info) == 0;
  ::close(fd);
  Gfid uuid;
  std::ranges::copy(info.fsid, uuid.bytes.begin());
  return is_known ? uuid.text() : std::string();
}

/// The kernel creates the directory /sys/fs/TYPE/NAME at each mount, with an inode number that it
/// does not use twice. Unlike a mount ID, that number is the same in every mount namespace.
std::string sysfs_instance(std::string_view type, const std::string& name) {
  struct stat st{};
  if (name.empty() || ::stat(fmt::format("/sys/fs/{}/{}", type, name).c_str(), &st) != 0) return {};
  return fmt::format("{}-{}-{}", type, name, st.st_ino);
}

std::string unique_mount_id(const std::string& path) {
  struct statx st{};
  const bool is_known = ::statx(AT_FDCWD, path.c_str(), 0, statx_unique_mount_id, &st) == 0 &&
                        (st.stx_mask & statx_unique_mount_id) != 0;
  return is_known ? fmt::format("mount-{}", st.stx_mnt_id) : std::string();
}

std::string file_system_instance(const std::string& path) {
  struct statfs fs{};
  struct stat st{};
  if (::statfs(path.c_str(), &fs) != 0 || ::stat(path.c_str(), &st) != 0) return {};
  std::string instance;
  if (fs.f_type == TMPFS_MAGIC) instance = "tmpfs";  // it keeps everything or nothing
  if (fs.f_type == XFS_SUPER_MAGIC) instance = sysfs_instance("xfs", device_name(st.st_dev));
  if (fs.f_type == EXT4_SUPER_MAGIC) instance = sysfs_instance("ext4", device_name(st.st_dev));
  if (fs.f_type == BTRFS_SUPER_MAGIC) instance = sysfs_instance("btrfs", btrfs_uuid(path));
  return instance.empty() ? unique_mount_id(path) : instance;
}

}  // namespace

bool reports_write_back_errors(const std::string& path) {
  // ZFS drops no data: it suspends the pool instead.
  constexpr std::uint32_t zfs = 0x2fc12fc1, bcachefs = 0xca451a4e;
  constexpr std::array<std::uint32_t, 7> types = {
      XFS_SUPER_MAGIC, EXT4_SUPER_MAGIC, BTRFS_SUPER_MAGIC, F2FS_SUPER_MAGIC, TMPFS_MAGIC, zfs,
      bcachefs};
  struct statfs fs{};
  return ::statfs(path.c_str(), &fs) == 0 &&
         std::ranges::contains(types, static_cast<std::uint32_t>(fs.f_type));
}

std::string mount_identity(const std::string& path) {
  std::string boot;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> boot;
  const std::string instance = file_system_instance(path);
  return boot.empty() || instance.empty() ? std::string() : boot + '/' + instance;
}

}  // namespace ashlar
