// Completes the stop of a brick whose process has died. See docs/internals/recovery.md.
#pragma once

#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "core/runtime/reached.h"
#include "core/storage/files.h"
#include "protocol/recovery/record.h"
#include "protocol/recovery/requests.h"

namespace ashlar {

/// A brick whose process has ended. The caller prevents the start of another one.
struct DeadBrick {
  BrickXattrs xattrs;
  /// A descriptor of the index directory. syncfs(2) reports every write-back error since it was
  /// opened, but an earlier one only if no other caller has received it.
  int directory = -1;
  /// The mount_identity() of that directory, which may be empty.
  std::string mount;
  /// The descriptor was opened while the process that wrote the record was running. This proves
  /// that the file system has stayed mounted, even if the mount has no identity.
  bool was_held_open = false;
};

enum class StopOutcome : std::uint8_t {
  already_stopped,  ///< The record shows a clean stop.
  recorded,         ///< Everything that the process wrote is on the disk, and the record says so.
  unproven,         ///< There is no valid record, or the file system may have been mounted again.
  not_recorded,     ///< The sync succeeded, but the record could not be written.
  sync_failed,      ///< The brick's next process will find that it may have lost changes.
  /// The sync failed, and the record could not be written either. The brick must not start on this
  /// mount until record_lost_changes() has succeeded.
  failure_not_recorded,
};

/// Stores `record` so that the brick's next process recovers as from a power loss. A remount has
/// the same effect, so the record needs no sync. Blocks.
inline Errno record_lost_changes(const DeadBrick& brick, RecoveryRecord record) {
  record.is_stopped = false;
  record.is_unverified = true;
  record.mount = "lost";
  return write_recovery_record(brick.xattrs, brick.directory, RecoveryRecord::file_name, record,
                               SyncPolicy::none);
}

/// A failed sync of the file system may concern any file, so it proves no loss of a fragment's
/// writes. The next process has the fragments compared, and does not count their epochs as lost.
inline void doubt_unsynced_epochs(WriteEpochs& epochs) {
  if (epochs.generation == 0) return;
  epochs.skip_used();
  epochs.first_known = epochs.first_unsynced = epochs.current;
}

/// Syncs the brick's file system and records a clean stop, provided that the page cache still has
/// everything that the process wrote. A later reboot then does not count as a power loss. Blocks.
inline StopOutcome record_stop_of_dead_brick(const DeadBrick& brick) {
  const auto read = [&] {
    return read_recovery_text(brick.xattrs, brick.directory, RecoveryRecord::file_name)
        .value_or("");
  };
  const std::string text = read();
  std::optional<RecoveryRecord> record = RecoveryRecord::decode(text);
  if (!record) return StopOutcome::unproven;
  if (record->is_stopped) return StopOutcome::already_stopped;
  const bool has_identity = record->mount != "-";
  if (has_identity ? record->mount != brick.mount : !brick.was_held_open)
    return StopOutcome::unproven;
  if (::syncfs(brick.directory) != 0) {
    doubt_unsynced_epochs(record->epochs);
    return record_lost_changes(brick, *record) == Errno::ok ? StopOutcome::sync_failed
                                                            : StopOutcome::failure_not_recorded;
  }
  // An administrator may have begun to restore or to empty the brick during the sync.
  if (read() != text) return StopOutcome::unproven;
  record->is_stopped = true;
  if (write_recovery_record(brick.xattrs, brick.directory, RecoveryRecord::file_name, *record,
                            SyncPolicy::contents) != Errno::ok)
    return StopOutcome::not_recorded;
  reached("recovery: the stop of a dead brick is recorded");
  return StopOutcome::recorded;
}

/// To be called before a brick starts, with the outcome of its last stop. It records the two losses
/// that the brick would take for a mere kill: a failed sync that is not recorded yet, and a restore
/// from a copy that was made while the brick ran on this mount. Returns whether it found one.
/// Blocks.
/// errors  the record cannot be written, and the brick must not start
inline Result<bool> record_loss_since_stop(const DeadBrick& brick, StopOutcome last) {
  std::optional<RecoveryRecord> record =
      read_recovery_record(brick.xattrs, brick.directory, RecoveryRecord::file_name);
  if (!record || record->is_stopped || brick.mount.empty() || record->mount != brick.mount)
    return false;
  // In a record without epochs, any checkpoint but 0 makes all later fragments suspect.
  if (last == StopOutcome::recorded || last == StopOutcome::already_stopped) {
    record->epochs.first_known = std::max<std::uint64_t>(record->epochs.first_known, 1);
    record->checkpoint_s = record->epochs.generation == 0 ? 0 : peer_counts::reverted_checkpoint_s;
  } else if (last == StopOutcome::failure_not_recorded) {
    doubt_unsynced_epochs(record->epochs);
  } else {
    return false;
  }
  if (const Errno stored = record_lost_changes(brick, *record); stored != Errno::ok)
    return fail(stored);
  return true;
}

}  // namespace ashlar
