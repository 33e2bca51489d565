// A preallocated file of fixed-size records that survive a crash of the process.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "core/result.h"

namespace ashlar {

/// A preallocated file of fixed size whose records are overwritten in place. What is written
/// survives the death of the process, but it is not synced.
///
/// The file is not mapped into memory, because a store to a mapping raises SIGBUS on a file system
/// that is full (with copy-on-write) or has failed, and blocks on one that is frozen.
/// Every call may block. Any thread may call write().
class RecordFile {
 public:
  RecordFile() = default;
  ~RecordFile();
  RecordFile(const RecordFile&) = delete;
  RecordFile& operator=(const RecordFile&) = delete;

  /// Opens `path` below `dirfd` and returns its first `bytes` bytes, padded with zeros. A file
  /// that cannot be preallocated is opened all the same, so that its records can be recovered.
  /// errors  those of open(2) and read(2)
  Result<std::vector<std::byte>> open(int dirfd, const char* path, std::size_t bytes,
                                      bool may_create);
  bool is_open() const { return fd_ >= 0; }
  /// errors  those of write(2), in which case a part may have been written · cost  1 syscall
  Errno write(std::size_t offset, std::span<const std::byte> data) const;

 private:
  int fd_ = -1;
};

}  // namespace ashlar
