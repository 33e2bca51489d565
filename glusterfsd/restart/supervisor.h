// The parent process of a mount with the option `supervise`. It has no lane and no graph. See
// docs/internals/client-restart.md.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "client/arguments.h"

namespace ashlar {

/// Starts the client, holds its mount, and resumes the mount whenever the client has ended. Returns
/// the exit status when the mount is gone or cannot be resumed.
/// command_line  this process's, from which `arguments` were parsed
/// report        is called once, when the mount is held or has failed
int supervise(std::vector<std::string> command_line, const Arguments& arguments,
              const std::function<void(const Result<Void>&)>& report);

}  // namespace ashlar
