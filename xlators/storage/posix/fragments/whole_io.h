// Reads and writes whole buffers in the brick's own files.
#pragma once

#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <span>

#include "core/result.h"
#include "core/storage/file_read.h"
#include "core/storage/files.h"

namespace ashlar::posix {

inline Result<Void> put_all(int fd, std::span<const std::byte> data, std::uint64_t offset) {
  while (!data.empty()) {
    const ssize_t put = ::pwrite(fd, data.data(), data.size(), static_cast<off_t>(offset));
    if (put < 0 && errno == EINTR) continue;
    if (put <= 0) return fail(put < 0 ? last_errno() : Errno::nospc);
    data = data.subspan(static_cast<std::size_t>(put));
    offset += static_cast<std::uint64_t>(put);
  }
  return Void{};
}

/// False if the file ends before `data` is full.
inline Result<bool> get_all(int fd, std::span<std::byte> data, std::uint64_t offset) {
  const ssize_t got = data.empty() ? 0 : read_fully(fd, data.data(), data.size(), offset);
  if (got < 0) return fail(static_cast<Errno>(-got));
  return static_cast<std::size_t>(got) == data.size();
}

}  // namespace ashlar::posix
