// Reserves memory for blocks and documents.
#include "xlators/protocol/s3/http/memory_budget.h"

#include <algorithm>

#include "xlators/protocol/s3/errors.h"

namespace ashlar::s3 {

MemoryBudget::Reservation MemoryBudget::reserve_block(std::size_t bytes) const {
  if (!memory_->has_room(caller_, bytes)) bytes = std::min(bytes, small_block_bytes);
  return memory_->take(caller_, bytes);
}

Result<MemoryBudget::Reservation> MemoryBudget::reserve(std::size_t bytes) const {
  const Nanos deadline = lane_->now() + std::chrono::seconds(60);
  if (bytes > small_block_bytes &&
      memory_->wait_for_room(caller_, bytes, deadline) != Wake::signaled)
    return refuse(codes::slow_down, "The gateway has too many transfers. Try again later.");
  return memory_->take(caller_, bytes);
}

}  // namespace ashlar::s3
