// Logs why the process is about to end.
#pragma once

#include <initializer_list>
#include <source_location>
#include <string_view>

namespace ashlar::log_sink {

/// Writes the concatenated parts as one critical line to the log file, whatever the log level, or
/// to syslog if the file does not take it. It neither allocates nor locks, so a signal handler may
/// call it. The time is in UTC, and a long line is cut.
void write_fatal(std::initializer_list<std::string_view> parts,
                 const std::source_location& where = std::source_location::current());
/// Whether the log is standard error, so that a message need not be written to both.
bool is_standard_error();

}  // namespace ashlar::log_sink
