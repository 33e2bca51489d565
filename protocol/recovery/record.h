// The format of a brick's file "recovery", which the brick and glusterd read. See
// docs/internals/on-disk-format.md.
#pragma once

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>

#include "core/storage/brick_xattrs.h"
#include "core/storage/files.h"
#include "protocol/keys.h"
#include "protocol/recovery/survivals.h"
#include "protocol/recovery/write_epochs.h"

namespace ashlar {

/// The state that a brick process leaves for the next one.
struct RecoveryRecord {
  /// In the brick's index directory.
  static constexpr const char* file_name = "recovery";
  static constexpr const char* xattr_name = recovery_keys::record_xattr;
  static constexpr std::size_t file_bytes = disk_sector_bytes;
  static constexpr int format_version = 1;

  /// Every change before this time, in seconds since 1970, is on the disk.
  std::int64_t checkpoint_s = 0;
  /// Changes after the checkpoint may be lost, and have not been compared with the peers yet.
  bool is_unverified = false;
  /// Drawn anew, and never 0, whenever the brick finds that it may have lost changes.
  std::int64_t token = 0;
  /// The process synced the file system and stopped.
  bool is_stopped = false;
  std::string mount;  ///< See mount_identity().
  /// While the brick is unverified: the position (see HandleWalk) before which self-heal has
  /// compared all objects for this token, and its estimate of the time left. Earlier releases
  /// ignore both, and drop them when they write the file.
  std::uint32_t compared = 0;
  std::uint64_t seconds_left = 0;
  /// The brick's clock has jumped or differs from another node's, so times do not show what has
  /// changed since a checkpoint. Earlier releases drop this too.
  bool is_clock_suspect = false;
  WriteEpochs epochs = {};                  ///< Releases before 0.5.0 drop these.
  std::optional<Survivals> survivals = {};  ///< Releases before 0.6.0 drop these.

  /// Whether the process, which has ended, may have left changes that never reached the disk. One
  /// that was merely killed leaves its changes in the page cache of the same mount.
  bool has_lost_cache(const std::string& current_mount) const {
    return !is_stopped && mount != current_mount;
  }

  std::string encode() const {
    std::string text = fmt::format(
        "version {}\ncheckpoint {}\nunverified {:d}\ntoken {}\nstopped {:d}\nmount {}\n",
        format_version, checkpoint_s, is_unverified, token, is_stopped,
        mount.empty() ? "-" : mount);
    text += fmt::format("compared {}\nleft {}\nsuspect-clock {:d}\n", compared, seconds_left,
                        is_clock_suspect);
    if (epochs.generation != 0) text += fmt::format("epochs {}\n", epochs.encode());
    if (epochs.generation != 0 && survivals) {
      // A number that is cut off would be another one, so the line needs room for all of it.
      const std::string line = fmt::format("survivals {}\n", survivals->encode());
      if (text.size() + line.size() < file_bytes) text += line;
    }
    text.resize(file_bytes - 1, ' ');
    return text + '\n';
  }

  static std::optional<RecoveryRecord> decode(const std::string& text) {
    std::istringstream words(text);
    const auto field = [&words](std::string_view name, auto& value) {
      std::string key;
      return (words >> key >> value) && key == name;
    };
    RecoveryRecord record;
    int version = 0;
    const bool is_valid = field("version", version) && version == format_version &&
                          field("checkpoint", record.checkpoint_s) && record.checkpoint_s >= 0 &&
                          field("unverified", record.is_unverified) &&
                          field("token", record.token) && field("stopped", record.is_stopped) &&
                          field("mount", record.mount);
    if (!field("compared", record.compared) || !field("left", record.seconds_left))
      record.seconds_left = record.compared = 0;
    if (!field("suspect-clock", record.is_clock_suspect)) record.is_clock_suspect = false;
    if (std::string key; words >> key && key == "epochs") {
      const std::optional<WriteEpochs> epochs = WriteEpochs::decode(words);
      if (!epochs) return std::nullopt;
      record.epochs = *epochs;
    }
    if (std::int64_t number = 0; field("survivals", number))
      record.survivals = Survivals::decode(number);
    return is_valid ? std::optional(record) : std::nullopt;
  }
};

/// Returns the text of the record in the file at `path`, relative to `directory`. Blocks.
inline Result<std::string> read_recovery_text(BrickXattrs xattrs, int directory, const char* path) {
  const Descriptor file(::openat(directory, path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
  if (!file) return fail(last_errno());
  std::string text(RecoveryRecord::file_bytes, ' ');
  if (xattrs.get(file.get(), RecoveryRecord::xattr_name, text.data(), text.size()) >= 0)
    return text;
  if (errno != ENODATA && errno != EOPNOTSUPP) return fail(last_errno());
  return read_sector(path, directory);
}

/// Overwrites the record in place, which needs no free space on XFS and ext4. A full btrfs refuses
/// that, but usually still has room for an xattr. Blocks.
inline Errno write_recovery_record(BrickXattrs xattrs, int directory, const char* path,
                                   const RecoveryRecord& record, SyncPolicy policy) {
  const std::string text = record.encode();
  const Errno written = overwrite_sector(path, text, policy, directory);
  if (written != Errno::ok && written != Errno::nospc && written != Errno::dquot) return written;
  const Descriptor file(::openat(directory, path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
  if (!file) return written == Errno::ok ? last_errno() : written;
  if (written != Errno::ok) {
    if (xattrs.set(file.get(), RecoveryRecord::xattr_name, text.data(), text.size()) != 0)
      return written;
  } else if (xattrs.get(file.get(), RecoveryRecord::xattr_name, nullptr, 0) < 0) {
    return errno == ENODATA || errno == EOPNOTSUPP ? Errno::ok : last_errno();
  } else if (xattrs.remove(file.get(), RecoveryRecord::xattr_name) != 0) {
    return last_errno();
  }
  return policy == SyncPolicy::none || ::fsync(file.get()) == 0 ? Errno::ok : last_errno();
}

/// Reads the file at `path`, relative to `directory`. Returns nothing if it is absent. One that
/// cannot be read or parsed gives an unverified record with the checkpoint 0, so that everything is
/// compared. Blocks.
inline std::optional<RecoveryRecord> read_recovery_record(BrickXattrs xattrs, int directory,
                                                          const char* path) {
  const RecoveryRecord damaged{.is_unverified = true};
  const Result<std::string> text = read_recovery_text(xattrs, directory, path);
  if (!text) return text.error() == Errno::noent ? std::nullopt : std::optional(damaged);
  return RecoveryRecord::decode(*text).value_or(damaged);
}

}  // namespace ashlar
