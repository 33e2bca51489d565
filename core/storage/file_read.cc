// Positional reads from local files.
#include "core/storage/file_read.h"

#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

namespace ashlar {

int fold_device_error(int code) {
  constexpr std::array of_devices = {ENODATA, ETIMEDOUT, ENOLINK, EREMOTEIO, EBADE, EILSEQ, ENODEV};
  return std::ranges::count(of_devices, code) > 0 ? EIO : code;
}

ssize_t read_fully(int fd, std::byte* data, std::size_t size, std::uint64_t offset) {
  std::size_t done = 0;
  while (done < size) {
    const ssize_t got = ::pread(fd, data + done, size - done, static_cast<off_t>(offset + done));
    if (got < 0 && errno == EINTR) continue;
    // With O_DIRECT, a read that reaches the end of the file leaves an unaligned offset behind.
    if (got < 0 && errno == EINVAL && done > 0) break;
    if (got < 0) return -fold_device_error(errno);
    if (got == 0) break;
    done += static_cast<std::size_t>(got);
  }
  return static_cast<ssize_t>(done);
}

ssize_t read_cached(int fd, std::byte* data, std::size_t size, std::uint64_t offset) {
  iovec part{.iov_base = data, .iov_len = size};
  const ssize_t got = ::preadv2(fd, &part, 1, static_cast<off_t>(offset), RWF_NOWAIT);
  return got < 0 ? -fold_device_error(errno) : got;
}

}  // namespace ashlar
