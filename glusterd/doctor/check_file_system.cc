// Reads the settings of XFS, ext4 and ZFS that matter to a brick.
#include "glusterd/doctor/check_file_system.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <optional>

#include "core/storage/files.h"
#include "core/storage/mount_identity.h"
#include "glusterd/services/brick_directory.h"
#include "glusterd/services/process.h"
#include "glusterd/state/state.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

constexpr std::chrono::seconds zfs_timeout(5);

Result<std::string> zfs_property(const char* property, const std::string& dataset) {
  TRY(const std::string output,
      program_output({"zfs", "get", "-H", "-o", "value", property, dataset}, zfs_timeout));
  return output.substr(0, output.find('\n'));
}

std::string zfs_pool_of(const std::string& dataset) { return dataset.substr(0, dataset.find('/')); }

/// Without this feature, no sync covers the xattrs of a dataset with xattr=sa.
Result<bool> has_zilsaxattr(const std::string& dataset) {
  // Asking for the feature by name would fail on a release that does not know it.
  const std::string pool = zfs_pool_of(dataset);
  TRY(const std::string properties,
      program_output({"zpool", "get", "-H", "-o", "property,value", "all", pool}, zfs_timeout));
  return properties.contains("feature@zilsaxattr\tenabled") ||
         properties.contains("feature@zilsaxattr\tactive");
}

Result<Void> check_zfs_settings(const Brick& brick, const std::string& dataset,
                                const std::string& topic, Findings& findings) {
  TRY(const std::string sync, zfs_property("sync", dataset));
  if (sync == "disabled")
    findings.warning(topic,
                     fmt::format("brick {} is on ZFS with sync=disabled, so a power loss can "
                                 "discard synced data",
                                 brick_name(brick)),
                     fmt::format("Run 'zfs set sync=standard {}'", dataset));
  TRY(const bool logs_xattrs, has_zilsaxattr(dataset));
  if (!logs_xattrs)
    findings.warning(
        topic,
        fmt::format("brick {} is on a ZFS pool without the feature zilsaxattr, so a power loss can "
                    "discard the extended attributes that synced files need",
                    brick_name(brick)),
        fmt::format("With OpenZFS 2.2 or later, run 'zpool set feature@zilsaxattr=enabled {}'. "
                    "Until then, 'zfs set xattr=dir {}' lowers the risk",
                    zfs_pool_of(dataset), dataset));
  return Void{};
}

bool lacks_ext4_journal(const FileSystemFacts& disk) {
  std::error_code error;  // leaves the name empty, as for a file system without a device
  const std::string device = std::filesystem::canonical(disk.device, error).filename();
  return read_file("/sys/fs/ext4/" + device + "/journal_task").value_or("").starts_with("<none>");
}

/// Uses XFS_IOC_FSGEOMETRY_V1; see ioctl_xfs_fsgeometry(2).
std::optional<std::uint32_t> xfs_inode_bytes(const std::string& path) {
  using Geometry = std::array<std::uint32_t, 28>;
  constexpr std::size_t inode_size_field = 6;
  Geometry geometry{};
  const Descriptor directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory || ::ioctl(directory.get(), _IOR('X', 100, Geometry), geometry.data()) != 0)
    return std::nullopt;
  return geometry[inode_size_field];
}

/// Reads s_inode_size from the superblock. In a container, the device may be out of reach.
std::optional<std::uint32_t> ext4_inode_bytes(const std::string& device) {
  constexpr off_t inode_size_offset = 1024 + 0x58;
  std::array<std::uint8_t, 2> bytes{};
  const Descriptor disk(::open(device.c_str(), O_RDONLY | O_CLOEXEC));
  if (!disk || ::pread(disk.get(), bytes.data(), bytes.size(), inode_size_offset) != 2)
    return std::nullopt;
  return bytes[0] + 256U * bytes[1];
}

}  // namespace

void check_durability(const Brick& brick, const std::string& topic, Findings& findings) {
  const FileSystemFacts disk = file_system_of(brick.path);
  if (disk.type == "zfs") {
    if (const auto checked = check_zfs_settings(brick, disk.device, topic, findings); !checked)
      findings.warning(topic,
                       fmt::format("cannot read the ZFS settings of brick {}: {}",
                                   brick_name(brick), describe(checked.error())),
                       "Make sure that the pool has the feature zilsaxattr, and that the dataset "
                       "does not have sync=disabled");
  } else if (!disk.type.empty() && !reports_write_back_errors(brick.path)) {
    findings.add({.topic = topic,
                  .state = Finding::State::note,
                  .text = fmt::format(
                      "brick {} is on a file system of type {}, which may hide write errors of its "
                      "disk. If the brick has redundancy, each restart compares all of its files",
                      brick_name(brick), disk.type),
                  .remedy = "Put bricks on XFS, ext4 or btrfs; in a container, mount a volume"});
  } else if (lacks_ext4_journal(disk)) {
    findings.warning(
        topic,
        fmt::format("brick {} is on {} without a journal, so a power loss can damage its files",
                    brick_name(brick), disk.type),
        fmt::format("Stop the brick, unmount its disk, and run 'tune2fs -O has_journal {}'",
                    disk.device));
  }
}

void check_inode_size(const Volume& volume, const Brick& brick, Findings& findings) {
  const auto warn = [&](std::uint32_t bytes, std::string remedy) {
    findings.warning("attributes",
                     fmt::format("brick {} has inodes of {} bytes, too small for the extended "
                                 "attributes of many files, which then need another disk read",
                                 brick_name(brick), bytes),
                     std::move(remedy));
  };
  const FileSystemFacts disk = file_system_of(brick.path);
  // check_durability() reports if the properties cannot be read.
  if (disk.type == "zfs" && zfs_property("dnodesize", disk.device) == "legacy" &&
      has_zilsaxattr(disk.device).value_or(false))
    warn(512, fmt::format("Run 'zfs set xattr=sa dnodesize=auto {}', which applies to new files",
                          disk.device));
  if (disk.type != "xfs" && disk.type != "ext4") return;
  const bool is_xfs = disk.type == "xfs";
  const bool has_many_xattrs =
      has_type(volume, VolumeType::disperse) || is_enabled(volume, "features.shard");
  const auto bytes = is_xfs ? xfs_inode_bytes(brick.path) : ext4_inode_bytes(disk.device);
  if (bytes && *bytes < (has_many_xattrs ? 1024U : 512U))
    warn(*bytes, fmt::format("No data is at risk. When you replace the disk, format it with '{}'",
                             is_xfs ? "mkfs.xfs -i size=1024" : "mkfs.ext4 -I 1024"));
}

}  // namespace ashlar::glusterd
