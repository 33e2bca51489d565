// The recovery state of a brick as it is stored on disk.
#pragma once

#include <optional>
#include <string>

#include "core/result.h"
#include "core/storage/files.h"
#include "protocol/recovery/record.h"

namespace ashlar {

/// The file "recovery" in the index directory. It is one sector of text that is overwritten in
/// place, so an update is atomic and needs no free space on XFS and ext4. Everything blocks.
class RecoveryFile {
 public:
  /// Opens the directory; write-back errors from now on make sync_file_system() fail.
  Errno open(const std::string& directory);
  /// See read_recovery_record().
  std::optional<RecoveryRecord> read() const {
    return read_recovery_record(BrickXattrs::of_served_brick(), directory_.get(),
                                RecoveryRecord::file_name);
  }
  /// Returns when the record is on the disk.
  Errno write(const RecoveryRecord& record) const;
  /// Empties the file, which works on a full file system too. The next start then has all objects
  /// compared, but suspects no fragment.
  Errno invalidate() const;
  Errno sync_file_system() const;

 private:
  Descriptor directory_;
};

}  // namespace ashlar
