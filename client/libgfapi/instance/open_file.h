// The object behind a glfs_fd_t.
#pragma once

#include <atomic>
#include <mutex>
#include <vector>

#include "client/libgfapi/include/glusterfs/api/glfs.h"
#include "core/fops.h"
#include "xlators/mount/front/listing_offsets.h"

namespace ashlar::gfapi {

class Instance;

/// A program's position in a directory, with the entries that were read but not yet returned.
struct Listing {
  std::mutex mutex;  ///< One reader at a time.
  std::vector<DirEntry> entries;
  std::size_t next = 0;
  std::uint64_t position = 0;  ///< The offset after the last entry that was returned.
  std::uint64_t previous = 0;  ///< The offset before that entry.
  bool has_read = false;       ///< A page has been requested through this descriptor.
  bool is_unfinished = false;  ///< The last call has returned an entry.
  dirent last{};               ///< The entry that glfs_readdir returns.
  front::ListingOffsets offsets;
};

}  // namespace ashlar::gfapi

/// An open file or directory. These objects are recycled but never freed, so the library can detect
/// a file that is closed twice, or is used after glfs_fini.
struct glfs_fd {
  ashlar::gfapi::Instance* instance = nullptr;

  // Used only on the lane.
  ashlar::FdPtr fd;
  /// The error that prevented a reopen after a graph switch or a fork; ok if there was none.
  ashlar::Errno broken = ashlar::Errno::ok;
  /// It is broken only until its bricks are back; see Volume::reopen.
  bool awaits_brick = false;
  /// A graph switch has lost acknowledged writes. The close reports that unless an fsync has.
  bool has_lost_writes = false;
  /// It was opened through an object handle, as NFS-Ganesha does. See front::SyncErrors.
  bool is_from_handle = false;

  /// The last known attributes of a directory. fstat returns them once the directory is removed.
  ashlar::Iatt last_attributes;

  bool is_dir = false;
  std::int32_t flags = 0;
  std::atomic<std::int64_t> offset = 0;
  /// The lock owner of this file. If it is empty, the instance's owner applies.
  ashlar::LkOwner lock_owner;
  ashlar::gfapi::Listing listing;

  /// Called on the lane. The program holds one reference until it closes the file.
  static glfs_fd* make(ashlar::gfapi::Instance& instance, ashlar::FdPtr opened, bool is_dir);
  /// Takes a reference. Returns false if the file is not open.
  bool use();
  void unuse();
  /// Drops the program's reference. Returns false if the file was already closed.
  bool close();

 private:
  std::atomic<bool> is_open_ = false;
  std::atomic<std::uint32_t> uses_ = 0;
};

namespace ashlar::gfapi {

/// A reference that keeps an open file from being recycled.
class FileUse {
 public:
  explicit FileUse(glfs_fd* file) : file_(file && file->use() ? file : nullptr) {}
  FileUse(FileUse&& other) noexcept : file_(std::exchange(other.file_, nullptr)) {}
  FileUse& operator=(FileUse&&) = delete;
  ~FileUse() {
    if (file_) file_->unuse();
  }
  /// False if the file is null or closed.
  explicit operator bool() const { return file_ != nullptr; }
  glfs_fd& operator*() const { return *file_; }
  glfs_fd* operator->() const { return file_; }

 private:
  glfs_fd* file_;
};

}  // namespace ashlar::gfapi
