// The directory through which other processes reach the client of a FUSE mount. See
// docs/internals/client-restart.md. No function here sends a request to the mount, so all of them
// also return when no client serves it.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>

#include "core/result.h"

namespace ashlar::mount_control {

inline constexpr char mounts_directory[] = "/run/gluster/mounts";

/// The files in a mount's state directory.
inline constexpr char pid_file[] = "pid", socket_file[] = "socket", description_file[] = "mount",
                      table_file[] = "table", stop_file[] = "stop";

/// Whether `text` is a mount's id, which is its device number in the form MAJOR:MINOR. Bind mounts
/// have the id of their source.
bool is_mount_id(std::string_view text);

/// Returns the id of the volume that is mounted on `mount_point`. Blocks.
/// errors  inval: no volume is mounted there · those of open(2)
Result<std::string> find_mount(const std::string& mount_point);

std::string state_directory(std::string_view mount_id);

/// Returns the process that serves the mount, or that served it last. Blocks.
/// errors  noent: the mount has no state directory
Result<pid_t> client_pid(std::string_view mount_id);

}  // namespace ashlar::mount_control
