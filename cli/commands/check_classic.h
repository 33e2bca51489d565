// Runs the checks of `system check-classic`, which must work while no Ashlar daemon is running.
#pragma once

#include <string>

#include "cli/server.h"

namespace ashlar::cli {

/// Runs `glusterd --check-classic DIRECTORY`, with the glusterd that lies beside this program, and
/// returns its reply. The glusterd in the search path may still be that of GlusterFS.
/// errors  errno of posix_spawn(3) · inval: the program printed no reply
Result<Reply> run_classic_check(const std::string& directory);

}  // namespace ashlar::cli
