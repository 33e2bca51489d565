// Measures the space that a brick's disk has left for clients.
#pragma once

#include <cstdint>

#include "core/lane.h"
#include "core/log.h"
#include "xlators/storage/posix/options.h"

namespace ashlar::posix {

/// True if the usable free space of the file system of `fd` has shrunk to storage.reserve. Blocks.
bool is_reserve_reached(int fd, const Settings& settings, const Log& log);

/// Provides quota_keys::disk_room without a measurement for each request.
class RoomMeter {
 public:
  /// The bytes that are left after a request that may have allocated `taken` bytes. May suspend.
  std::int64_t room_after(std::uint64_t taken, int fd, const Settings& settings, const Log& log);

 private:
  std::int64_t room_ = 0;
  Nanos measured_at_{0};
};

}  // namespace ashlar::posix
