#pragma once

#include <atomic>
#include <mutex>
#include <vector>

#include "client/libgfapi/include/glusterfs/api/glfs.h"
#include "core/fops.h"

namespace ashlar::gfapi {

class Instance;

/// Where a program is in a directory: entries that have been read and not yet given, and where they end.
struct Listing {
  std::mutex mutex;  ///< One reader at a time.
  std::vector<DirEntry> entries;
  std::size_t next = 0;
  std::uint64_t position = 0;  ///< After the last entry that was given.
  dirent last{};               ///< What glfs_readdir gives out.
};

}  // namespace ashlar::gfapi

/// An open file or directory, as programs hold it. Its memory is used again, but never given back to the system:
/// so a file that is closed twice, or used after the end of its instance, is told from one that is open.
struct glfs_fd {
  ashlar::gfapi::Instance* instance = nullptr;

  // The lane's.
  ashlar::FdPtr fd;
  /// Why it could not be opened on a new graph, or after a fork; ok: it could.
  ashlar::Errno broken = ashlar::Errno::ok;

  /// Of a directory, as last seen: fstat answers with them once the directory is removed.
  ashlar::Iatt last_attributes;

  bool is_dir = false;
  std::int32_t flags = 0;
  std::atomic<std::int64_t> offset = 0;
  /// Of this file alone; empty: the instance's.
  ashlar::LkOwner lock_owner;
  ashlar::gfapi::Listing listing;

  /// On the lane. One use is the program's, until it closes the file.
  static glfs_fd* make(ashlar::gfapi::Instance& instance, ashlar::FdPtr opened, bool is_dir);
  /// Counts one more use; false: it is not open.
  bool use();
  void unuse();
  /// The program's use ends; false: it had ended.
  bool close();

 private:
  std::atomic<bool> is_open_ = false;
  std::atomic<std::uint32_t> uses_ = 0;
};

namespace ashlar::gfapi {

/// Keeps an open file in memory.
class FileUse {
 public:
  explicit FileUse(glfs_fd* file) : file_(file && file->use() ? file : nullptr) {}
  FileUse(FileUse&& other) noexcept : file_(std::exchange(other.file_, nullptr)) {}
  FileUse& operator=(FileUse&&) = delete;
  ~FileUse() {
    if (file_) file_->unuse();
  }
  /// False: the program has closed it, or never had it.
  explicit operator bool() const { return file_ != nullptr; }
  glfs_fd& operator*() const { return *file_; }
  glfs_fd* operator->() const { return file_; }

 private:
  glfs_fd* file_;
};

}  // namespace ashlar::gfapi
