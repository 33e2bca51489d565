// The recovery state of a brick as it is stored on disk.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/result.h"

namespace ashlar {

/// The state that a brick process leaves for the next one.
struct RecoveryRecord {
  /// Every change before this time, in seconds since 1970, is on the disk.
  std::int64_t checkpoint_s = 0;
  /// Changes after the checkpoint may be lost, and have not been compared with the peers yet.
  bool is_unverified = false;
  /// Drawn anew, and never 0, whenever the brick finds that it may have lost changes.
  std::int64_t token = 0;
  /// The process synced the file system and stopped.
  bool is_stopped = false;
  std::string mount;  ///< See mount_identity().
};

/// The file "recovery" in the index directory. It is one sector of text that is overwritten in
/// place, so an update is atomic and needs no free space on XFS and ext4. Everything blocks.
class RecoveryFile {
 public:
  RecoveryFile() = default;
  ~RecoveryFile();
  RecoveryFile(const RecoveryFile&) = delete;
  RecoveryFile& operator=(const RecoveryFile&) = delete;

  /// Opens the directory; write-back errors from now on make sync_file_system() fail.
  Errno open(const std::string& directory);
  /// Empty: there is no file. A file that cannot be read or parsed gives an unverified record with
  /// the checkpoint 0, so that everything is compared.
  std::optional<RecoveryRecord> read() const;
  /// Returns when the record is on the disk.
  Errno write(const RecoveryRecord& record) const;
  /// Empties the file, which works on a full file system too.
  Errno invalidate() const;
  Errno sync_file_system() const;

 private:
  int directory_ = -1;
};

}  // namespace ashlar
