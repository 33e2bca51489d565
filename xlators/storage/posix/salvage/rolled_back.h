// Keeps what the rollback of a dispersed file removes from its fragment (docs/guide/salvage.md).
#pragma once

#include "protocol/sync_mark.h"
#include "xlators/storage/posix/backend/backend.h"

namespace ashlar::posix {

/// Puts a durable copy of the fragment into salvage, unless a rollback to `target` leaves its data
/// and its file's size as they are. If the fragment is large or salvage is short of room, the copy
/// has holes where the rollback changes nothing. `file` is open for reading. Blocks.
/// errors  nospc: the disk has no room · those of the file system
Result<Void> salvage_before_rollback(const Brick& brick, const Gfid& gfid, const Node& file,
                                     const SyncPoint& target);

}  // namespace ashlar::posix
