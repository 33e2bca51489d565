// Follows the stack of block devices below a file system.
#include "glusterd/services/disk_encryption.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/btrfs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <set>
#include <vector>

#include "core/storage/files.h"
#include "glusterd/services/brick_directory.h"
#include "glusterd/store/file_ops.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

/// Returns the paths of the entries of a directory in sysfs; none if the directory is missing.
Outcome<std::vector<std::string>> devices_in(const std::string& directory) {
  TRY(std::vector<std::string> paths, or_refuse(list_directory(directory)));
  for (std::string& path : paths) path.insert(0, directory + "/");
  return paths;
}

/// cryptsetup also gives the prefix CRYPT- to dm-integrity and dm-verity, which do not encrypt.
bool is_dm_crypt(const std::string& device) {
  const std::string uuid = read_file(device + "/dm/uuid").value_or("");
  return uuid.starts_with("CRYPT-LUKS") || uuid.starts_with("CRYPT-PLAIN");
}

/// devices  their directories in sysfs, or links to those
Outcome<Void> check_device_stacks(std::vector<std::string> devices) {
  std::set<std::string> seen;
  while (!devices.empty()) {
    std::error_code error;
    const std::filesystem::path device = std::filesystem::canonical(devices.back(), error);
    if (error) return refuse(fmt::format("{} cannot be read: {}", devices.back(), error.message()));
    devices.pop_back();
    if (!seen.insert(device).second || is_dm_crypt(device)) continue;
    // A partition has no slaves of its own, but the RAID array that it is part of has.
    const bool is_partition = ::access((device / "partition").c_str(), F_OK) == 0;
    TRY(const std::vector<std::string> below,
        devices_in((is_partition ? device.parent_path() : device) / "slaves"));
    if (below.empty())
      return refuse(fmt::format("the device {} is not encrypted", device.filename().native()));
    devices.insert(devices.end(), below.begin(), below.end());
  }
  return Void{};
}

std::unexpected<CommandError> cannot_examine(const std::string& path) {
  return refuse(fmt::format("{} cannot be examined: {}", path, std::strerror(errno)));
}

}  // namespace

bool requires_encryption(const Volume& volume) {
  return is_enabled(volume, "storage.require-encryption");
}

Outcome<Void> check_encrypted_device(const std::string& sysfs, const std::string& number) {
  const std::string device = fmt::format("{}/dev/block/{}", sysfs, number);
  if (!is_directory(device)) return refuse("its file system is not on a block device");
  return check_device_stacks({device});
}

Outcome<Void> check_encrypted_btrfs(const std::string& sysfs, const std::string& uuid) {
  const std::string directory = fmt::format("{}/fs/btrfs/{}/devices", sysfs, uuid);
  TRY(std::vector<std::string> devices, devices_in(directory));
  if (devices.empty()) return refuse(fmt::format("{} lists no devices", directory));
  return check_device_stacks(std::move(devices));
}

Outcome<Void> check_encrypted_directory(const std::string& path) {
  std::filesystem::path existing = real_path_of(path);
  while (existing.has_relative_path() && ::access(existing.c_str(), F_OK) != 0 && errno == ENOENT)
    existing = existing.parent_path();
  const Descriptor directory(::open(existing.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  struct stat status{};
  struct statfs file_system{};
  if (!directory || ::fstat(directory.get(), &status) != 0 ||
      ::fstatfs(directory.get(), &file_system) != 0)
    return cannot_examine(existing);
  if (file_system.f_type != BTRFS_SUPER_MAGIC)
    return check_encrypted_device("/sys",
                                  fmt::format("{}:{}", major(status.st_dev), minor(status.st_dev)));
  // btrfs reports a device number that belongs to none of its disks.
  btrfs_ioctl_fs_info_args info{};
  if (::ioctl(directory.get(), BTRFS_IOC_FS_INFO, &info) != 0) return cannot_examine(existing);
  Gfid uuid;
  std::ranges::copy(info.fsid, uuid.bytes.begin());
  return check_encrypted_btrfs("/sys", uuid.text());
}

}  // namespace ashlar::glusterd
