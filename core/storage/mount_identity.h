// Detects reboots and remounts, after which unsynced changes may be lost.
#pragma once

#include <string>

namespace ashlar {

/// Returns a text that identifies the current mount of the file system that holds `path`. It
/// changes when the host reboots or the file system is mounted again, which are the events that
/// discard unsynced changes. Empty: the kernel offers no way to tell. Blocks.
std::string mount_identity(const std::string& path);

/// Whether syncfs(2) is known to report the write-back errors of the file system that holds `path`.
/// An overlay, for one, hides those of its upper layer. Blocks.
bool reports_write_back_errors(const std::string& path);

}  // namespace ashlar
