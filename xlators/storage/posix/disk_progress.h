// The two signs that a brick's disk makes progress (docs/internals/lagging-bricks.md).
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>

#include "xlators/storage/posix/backend/backend.h"

namespace ashlar::posix {

/// Creates a file, writes one block of it to the disk, and removes it. Blocks.
Errno write_through_to_disk(const Brick& brick);

/// The number of writes that the block device has completed. It is unknown for a file system that
/// has no single device, such as btrfs or ZFS. Does not wait for the disk.
std::optional<std::uint64_t> completed_writes(dev_t device);

}  // namespace ashlar::posix
