// Writes a block past the page cache, and reads the kernel's counters of a block device.
#include "xlators/storage/posix/disk_progress.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/btrfs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>

namespace ashlar::posix {

/// A direct write does not wait for the journal, which a large sync can occupy for a long time. The
/// file is created in the landfill, so that it does not outlast a crash.
Errno write_through_to_disk(const Brick& brick, Descriptor& file) {
  // ZFS needs a sync, and writes nothing for that of a file without a name (zfs_log_write).
  if (brick.file_system().caches_direct_writes) {
    if (::futimens(brick.landfill(), nullptr) != 0) return last_errno();
    return Node::of_fd(brick.landfill()).sync(false);
  }
  constexpr std::size_t probe_bytes = 4096;
  constexpr const char* name = "disk-probe";
  alignas(probe_bytes) static const std::array<char, probe_bytes> block{};
  if (!file) {
    file = Descriptor(
        ::openat(brick.landfill(), name, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
    if (!file) return last_errno();
    if (::unlinkat(brick.landfill(), name, 0) != 0 && errno != ENOENT) return last_errno();
  }
  const bool is_direct = ::fcntl(file.get(), F_SETFL, O_DIRECT) == 0;
  if (::lseek(file.get(), 0, SEEK_SET) < 0 || ::write(file.get(), block.data(), block.size()) < 0)
    return last_errno();
  constexpr unsigned write_and_wait = SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
  return is_direct || ::sync_file_range(file.get(), 0, 0, write_and_wait) == 0 ? Errno::ok
                                                                               : last_errno();
}

std::vector<std::string> block_devices_of(const Brick& brick) {
  btrfs_ioctl_fs_info_args btrfs{};
  if (::ioctl(brick.root(), BTRFS_IOC_FS_INFO, &btrfs) != 0)
    return {fmt::format("/sys/dev/block/{}:{}", major(brick.device()), minor(brick.device()))};
  Gfid id;
  std::ranges::copy(btrfs.fsid, id.bytes.begin());
  std::vector<std::string> devices;
  std::error_code error;  // without sysfs, no device is known
  for (std::filesystem::directory_iterator one("/sys/fs/btrfs/" + id.text() + "/devices", error);
       one != std::filesystem::directory_iterator(); one.increment(error))
    devices.push_back(one->path());
  return devices;
}

CompletedRequests completed_requests(const std::vector<std::string>& devices) {
  CompletedRequests sum;
  for (const std::string& device : devices) {
    std::ifstream counters(device + "/stat");
    std::array<std::uint64_t, 5> columns{};
    for (std::uint64_t& column : columns) counters >> column;
    sum.reads += columns.front();
    sum.writes += columns.back();
  }
  return sum;
}

}  // namespace ashlar::posix
