// The two signs that a brick's disk makes progress (docs/internals/lagging-bricks.md).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "xlators/storage/posix/backend/backend.h"

namespace ashlar::posix {

/// Overwrites one block of `file` on the disk. If `file` is not open, it becomes a new file without
/// a name. Only that first call has to read from the disk. Blocks.
Errno write_through_to_disk(const Brick& brick, Descriptor& file);

struct CompletedRequests {
  std::uint64_t reads = 0, writes = 0;
  friend bool operator==(const CompletedRequests&, const CompletedRequests&) = default;
};
/// The directories in sysfs of the devices that hold the brick's file system. Blocks.
std::vector<std::string> block_devices_of(const Brick& brick);
/// The numbers stay zero for a file system without block devices in sysfs, such as ZFS. Does not
/// wait for the disk.
CompletedRequests completed_requests(const std::vector<std::string>& devices);

}  // namespace ashlar::posix
