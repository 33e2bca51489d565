// DirectoryLock: makes this process the only controller that works in a provisioner's directory.
// See docs/internals/csi.md.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "csi/volume.h"

namespace ashlar::csi {

/// Any thread may use it.
class DirectoryLock {
 public:
  /// Checks that the lock on the file is still held, or takes it through `volume`. It succeeds
  /// without a lock if the file's directory does not exist. It ends the process if another
  /// controller has had the lock since this one, because running operations may rely on what they
  /// had read before. Blocks.
  /// errors  unavailable: another controller has the lock
  Outcome<Void> hold(const std::shared_ptr<Volume>& volume, const std::string& path);

 private:
  Outcome<Void> sign(glfs_fd_t* file, const std::string& path);

  std::mutex mutex_;
  std::string path_;
  std::shared_ptr<Volume> volume_;  ///< Outlives `file_`.
  OpenFile file_;
  /// What the file's xattr said when this process last had the lock.
  std::optional<std::string> signature_;
};

}  // namespace ashlar::csi
