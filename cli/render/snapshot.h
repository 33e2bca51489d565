// Prints the replies to snapshot list, info and delete, as text or XML.
#pragma once

#include "cli/commands/command.h"

namespace ashlar::cli {

Output show_snapshot_list(const Exchange& exchange);
Output show_snapshot_info(const Exchange& exchange);
Output show_snapshot_delete(const Exchange& exchange);

}  // namespace ashlar::cli
