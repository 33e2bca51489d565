// Prints the replies of volume quota.
#pragma once

#include "cli/commands/command.h"

namespace ashlar::cli {

Output show_quota(const Exchange& exchange);

}  // namespace ashlar::cli
