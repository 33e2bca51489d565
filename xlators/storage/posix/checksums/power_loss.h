// After a power loss, puts the checksums of those files in doubt whose stamps the index of recent
// changes stands in for. See docs/internals/checksums.md.
#pragma once

#include "core/sync.h"
#include "xlators/storage/posix/checksums/checksums.h"
#include "xlators/storage/posix/recent/recent_index.h"

namespace ashlar::posix {

/// Chooses the files before clients and checkpoints change the index and the undo logs, and marks
/// them in `nursery`. Suspends.
void start_doubting_recent_files(Checksums& checksums, RecentIndex& recent, Nursery& nursery);

}  // namespace ashlar::posix
