// Descriptors, directory listings and small state files. Every function blocks. A path is relative
// to the open directory `at`, as in openat(2).
#pragma once

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/result.h"

namespace ashlar {

/// Owns a file descriptor. An error of close(2) is ignored, because a sync would have reported it.
class Descriptor {
 public:
  Descriptor() = default;
  explicit Descriptor(int fd) : fd_(fd) {}
  Descriptor(Descriptor&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Descriptor& operator=(Descriptor other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }
  ~Descriptor() {
    if (fd_ >= 0) ::close(fd_);
  }
  int get() const { return fd_; }
  explicit operator bool() const { return fd_ >= 0; }

 private:
  int fd_ = -1;
};

struct CloseDir {
  void operator()(DIR* dir) const { ::closedir(dir); }
};
using OpenDir = std::unique_ptr<DIR, CloseDir>;

/// Opens a directory for readdir(3), with additional `flags`. Returns null and sets errno if it
/// cannot.
OpenDir open_dir_stream(const char* path, int at = AT_FDCWD, int flags = 0);
/// Returns the sorted names in a directory, without "." and "..". A missing directory has none.
Result<std::vector<std::string>> list_directory(const std::string& path, int at = AT_FDCWD);

/// Returns the contents of a file, which may also be a pipe.
/// errors  fbig: it is longer than `bytes_max` · those of open(2) and read(2)
Result<std::string> read_file(const std::string& path, std::size_t bytes_max = 64 << 20);
/// Writes all bytes at the position of the file.
Errno write_all(int fd, std::string_view bytes);

/// Makes the names in a directory durable.
Errno sync_directory(const std::string& path, int at = AT_FDCWD);
/// Makes all changes durable on the file system that contains the directory.
Errno sync_file_system(const std::string& path);

/// What is durable when a write returns.
enum class SyncPolicy : std::uint8_t { none, contents, contents_and_name };

/// Writes PATH.new with the mode 0600 and renames it, so that a reader never sees a partial file.
/// With SyncPolicy::none, a power loss can still leave one.
Errno replace_file(const std::string& path, std::string_view bytes, SyncPolicy policy,
                   int at = AT_FDCWD);

/// A disk writes this many bytes atomically.
inline constexpr std::size_t disk_sector_bytes = 512;
/// Overwrites the beginning of a file, which is created with the mode 0600 if it is missing. On XFS
/// and ext4 this needs no free space. A power loss can tear only `bytes` that exceed a sector.
Errno overwrite_sector(const std::string& path, std::string_view bytes, SyncPolicy policy,
                       int at = AT_FDCWD);
/// Returns the first sector of a file.
/// errors  nodata: the file is shorter · those of open(2) and read(2)
Result<std::string> read_sector(const std::string& path, int at = AT_FDCWD);

}  // namespace ashlar
