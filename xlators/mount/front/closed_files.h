// Tells a program that copies many files of the loss of those that it has closed already. See
// docs/internals/sync-ledger.md.
#pragma once

#include <cstdint>
#include <vector>

#include "core/graph.h"

namespace ashlar::front {

/// Call this when the process `pid` has flushed a descriptor that is open for writing.
/// errors  io, once: a crash of bricks has lost writes to a file that this process had closed, or
///         that a process of its group had closed before it ended
/// cost    1 syscall; after the crash of a brick, a pass over the inodes. May suspend.
Result<Void> report_closed_files(Graph& graph, Inode& file, std::int32_t pid, const Log& log);

/// Logs the paths of files that may have lost changes. Suspends.
void log_paths(Graph& graph, const std::vector<InodePtr>& files, const Log& log);

}  // namespace ashlar::front
