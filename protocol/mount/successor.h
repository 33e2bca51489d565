// Starts the process that takes over a mount. See docs/internals/client-restart.md.
//
// The successor is a child of the caller and stays in the foreground, so the caller must reap it.
// It inherits the caller's standard streams and environment, and takes its options from the mount.
// It must share the mounts directory and the pid namespace with the process that mounted.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>
#include <vector>

#include "core/result.h"

namespace ashlar::mount_control {

/// A successor reports this error if the mount can never be resumed. Its holders should then call
/// Holder::abandon(), so that programs stop waiting.
inline constexpr Errno not_resumable = static_cast<Errno>(ENOTRECOVERABLE);

/// Runs glusterfs with a command line that mounts a volume, and returns its process id when it
/// serves the mount. After an error the child has been reaped. Blocks.
Result<pid_t> start_client(std::vector<std::string> command_line);

/// Runs `glusterfs --restart`, and returns its process id when it serves the mount. The previous
/// client then exits with status 0. After an error that client continues, and the child has been
/// reaped. Blocks.
/// program  the path of glusterfs, or a name to search for in PATH
Result<pid_t> start_restart(const std::string& program, std::string_view mount_id);

/// Runs `glusterfs --resume` for a mount that is suspended or has crashed, and returns its process
/// id when it serves the mount. After an error the child has been reaped. Blocks.
/// device  Holder::device(), or a copy of it. Close a copy afterwards: while it is open, requests
///         that were in progress at a later crash might never fail.
/// errors  not_resumable · busy: another process serves the mount or is resuming it · any other
///         error, such as an unreachable server, may be temporary
Result<pid_t> start_resumption(const std::string& program, std::string_view mount_id, int device);

}  // namespace ashlar::mount_control
