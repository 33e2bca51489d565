// Prints the replies to the snapshot commands, as text or XML.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cli/commands/command.h"

namespace ashlar::cli {

Output show_snapshot_create(const Exchange& exchange);
Output show_snapshot_clone(const Exchange& exchange);
/// Also for deactivate.
Output show_snapshot_activate(const Exchange& exchange);
Output show_snapshot_restore(const Exchange& exchange);
Output show_snapshot_list(const Exchange& exchange);
Output show_snapshot_info(const Exchange& exchange);
Output show_snapshot_status(const Exchange& exchange);
Output show_snapshot_delete(const Exchange& exchange);

/// The output for a failed reply. `prefix` precedes ": failed".
Output snapshot_failure(const Exchange& exchange, std::string_view prefix);
/// "2026-11-22 06:44:52 +0000".
std::string snapshot_time(std::int64_t time_s);

}  // namespace ashlar::cli
