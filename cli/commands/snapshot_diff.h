// `gluster snapshot diff`.
#pragma once

#include "cli/commands/command.h"

namespace ashlar::cli {

/// Checks the two snapshots with glusterd, and runs the program that compares them. That program
/// prints to the standard output itself.
Output diff_snapshots(Session& session, Args args);

}  // namespace ashlar::cli
