// Writes the log from a thread of its own.
#pragma once

#include <string_view>

/// Keeps a blocked log file, such as one on a frozen file system, from stalling the process.
namespace ashlar::log_writer {

/// From now on a thread of its own writes the log. The process must not fork after this.
void start();

/// Hands the text to that thread and waits until it is written, so that a crash loses no line. If
/// that takes longer than a second, this and later calls return without waiting until the file
/// responds again. Meanwhile 1 MiB of text is kept and the rest is dropped.
/// Returns false if start() was not called or the process is out of descriptors.
bool write(int fd, std::string_view text);

}  // namespace ashlar::log_writer
