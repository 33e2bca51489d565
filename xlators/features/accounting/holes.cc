// Reads the extents of a file with FIEMAP, or with lseek if the file system lacks that.
#include "xlators/features/accounting/holes.h"

#include <fcntl.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <vector>

#include "core/storage/files.h"

namespace ashlar::quota {
namespace {

/// Unlike lseek, FIEMAP also reports space that is preallocated and not written yet.
Result<std::uint64_t> bytes_in_extents(int fd, std::uint64_t start, std::uint64_t end) {
  constexpr std::uint32_t batch = 64;
  std::vector<std::uint64_t> buffer((sizeof(fiemap) + batch * sizeof(fiemap_extent)) /
                                    sizeof(std::uint64_t));
  auto* const map = reinterpret_cast<fiemap*>(buffer.data());
  std::uint64_t bytes = 0;
  while (start < end) {
    map->fm_start = start;
    map->fm_length = end - start;
    map->fm_extent_count = batch;
    if (::ioctl(fd, FS_IOC_FIEMAP, map) != 0) return fail(last_errno());
    for (std::uint32_t i = 0; i < map->fm_mapped_extents; ++i) {
      const fiemap_extent& extent = map->fm_extents[i];
      const auto from = std::clamp<std::uint64_t>(extent.fe_logical, start, end);
      start = std::clamp<std::uint64_t>(extent.fe_logical + extent.fe_length, from, end);
      bytes += start - from;
    }
    if (map->fm_mapped_extents < batch) break;
  }
  return bytes;
}

Result<std::uint64_t> bytes_with_data(int fd, std::uint64_t start, std::uint64_t end) {
  std::uint64_t bytes = 0;
  while (start < end) {
    const off_t data = ::lseek(fd, static_cast<off_t>(start), SEEK_DATA);
    const off_t hole = data < 0 ? data : ::lseek(fd, data, SEEK_HOLE);
    if (hole < 0 && errno == ENXIO) break;
    if (hole < 0) return fail(last_errno());
    start = std::min(static_cast<std::uint64_t>(hole), end);
    bytes += start - std::min(static_cast<std::uint64_t>(data), start);
  }
  return bytes;
}

}  // namespace

Result<std::uint64_t> unallocated_bytes(const std::string& path, std::uint64_t start,
                                        std::uint64_t end) {
  const Descriptor file(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  if (!file) return fail(last_errno(), "quota", "cannot open " + path);
  Result<std::uint64_t> allocated = bytes_in_extents(file.get(), start, end);
  if (!allocated) allocated = bytes_with_data(file.get(), start, end);
  if (!allocated) return fail(allocated.error().code, "quota", "cannot find the holes of " + path);
  return end - start - *allocated;
}

}  // namespace ashlar::quota
