// The format of a brick's file "recovery", which the brick and glusterd read. See
// docs/internals/on-disk-format.md.
#pragma once

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>

#include "core/files.h"

namespace ashlar {

/// The state that a brick process leaves for the next one.
struct RecoveryRecord {
  /// In the brick's index directory.
  static constexpr const char* file_name = "recovery";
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
    if (compared != 0 || seconds_left != 0 || is_clock_suspect)
      text += fmt::format("compared {}\nleft {}\n", compared, seconds_left);
    if (is_clock_suspect) text += "suspect-clock 1\n";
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
    return is_valid ? std::optional(record) : std::nullopt;
  }
};

/// Reads the file at `path`, relative to `directory`. Returns nothing if it is absent. One that
/// cannot be read or parsed gives an unverified record with the checkpoint 0, so that everything is
/// compared. Blocks.
inline std::optional<RecoveryRecord> read_recovery_record(int directory, const char* path) {
  const RecoveryRecord damaged{.is_unverified = true};
  const Result<std::string> text = read_sector(path, directory);
  if (!text) return text.error() == Errno::noent ? std::nullopt : std::optional(damaged);
  return RecoveryRecord::decode(*text).value_or(damaged);
}

}  // namespace ashlar
