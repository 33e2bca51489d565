// Prints the replies to volume geo-replication.
#pragma once

#include "cli/commands/command.h"

namespace ashlar::cli {

Output show_geo_replication(const Exchange& exchange);

}  // namespace ashlar::cli
