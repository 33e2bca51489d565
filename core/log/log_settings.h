// The settings of the log beyond its file and level: syslog, local time, and a volume's overrides.
#pragma once

#include <optional>
#include <string>

#include "core/log.h"

namespace ashlar::log_sink {

/// Whether the errno says that the file system is full, read-only or failing.
bool is_fault_of_file_system(int code);
/// As open(), but such a fault is no error. Lines then go to
/// syslog, and every few seconds one of them tries to open the file again.
bool open_when_possible(const std::string& path);

/// Sends lines to syslog instead of the file. A line that syslog does not accept goes to the file.
void set_uses_syslog(bool is_used);

void set_uses_local_time(bool is_used);
bool uses_local_time();

/// What a volume's options ask for. Where a member is unset, the process's own setting applies.
struct VolumeSettings {
  std::optional<LogLevel> level;
  std::optional<bool> uses_syslog;
  LogLevel syslog_level = LogLevel::critical;  ///< Lines this severe go to syslog as well.
};

/// Replaces the previous settings of a volume.
void apply(const VolumeSettings& settings);

}  // namespace ashlar::log_sink
