// A preallocated file of fixed-size records.
#include "core/storage/record_file.h"

#include <fcntl.h>
#include <unistd.h>

#include "core/storage/file_read.h"

namespace ashlar {

RecordFile::~RecordFile() {
  if (is_open()) ::close(fd_);
}

Result<std::vector<std::byte>> RecordFile::open(int dirfd, const char* path, std::size_t bytes,
                                                bool may_create) {
  const int flags = O_RDWR | O_CLOEXEC | O_NOFOLLOW | (may_create ? O_CREAT : 0);
  const int fd = ::openat(dirfd, path, flags, 0600);
  if (fd < 0) return fail(last_errno());
  std::vector<std::byte> content(bytes);
  if (const ssize_t got = read_fully(fd, content.data(), bytes, 0); got < 0) {
    ::close(fd);
    return fail(static_cast<Errno>(-got));
  }
  // If this fails, the write that needs the space reports it.
  ::fallocate(fd, 0, 0, static_cast<off_t>(bytes));
  fd_ = fd;
  return content;
}

Errno RecordFile::write(std::size_t offset, std::span<const std::byte> data) const {
  while (!data.empty()) {
    const ssize_t put = ::pwrite(fd_, data.data(), data.size(), static_cast<off_t>(offset));
    if (put < 0 && errno == EINTR) continue;
    if (put < 0) return last_errno();
    if (put == 0) return Errno::io;
    offset += static_cast<std::size_t>(put);
    data = data.subspan(static_cast<std::size_t>(put));
  }
  return Errno::ok;
}

}  // namespace ashlar
