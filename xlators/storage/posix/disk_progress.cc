// Writes a block past the page cache, and reads the kernel's counters of a block device.
#include "xlators/storage/posix/disk_progress.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <array>
#include <fstream>

namespace ashlar::posix {

/// A direct write does not wait for the journal, which a large sync can occupy for a long time. The
/// file is in the landfill, so that it does not outlast a crash.
Errno write_through_to_disk(const Brick& brick) {
  constexpr std::size_t block_bytes = 4096;
  constexpr const char* name = "disk-probe";
  alignas(block_bytes) static const std::array<char, block_bytes> block{};
  const Descriptor file(
      ::openat(brick.landfill(), name, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!file) return last_errno();
  if (::unlinkat(brick.landfill(), name, 0) != 0 && errno != ENOENT) return last_errno();
  const bool is_direct = ::fcntl(file.get(), F_SETFL, O_DIRECT) == 0;
  if (::write(file.get(), block.data(), block.size()) < 0) return last_errno();
  constexpr unsigned write_and_wait = SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
  return is_direct || ::sync_file_range(file.get(), 0, 0, write_and_wait) == 0 ? Errno::ok
                                                                               : last_errno();
}

std::optional<std::uint64_t> completed_writes(dev_t device) {
  constexpr int writes_column = 5;
  std::ifstream counters(fmt::format("/sys/dev/block/{}:{}/stat", major(device), minor(device)));
  std::uint64_t count = 0;
  for (int column = 0; column < writes_column; ++column) counters >> count;
  return counters ? std::optional(count) : std::nullopt;
}

}  // namespace ashlar::posix
