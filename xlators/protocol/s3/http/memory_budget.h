// Limits the memory that the bodies of all requests and replies take together.
#pragma once

#include <cstddef>
#include <string>

#include "core/result.h"
#include "xlators/protocol/s3/http/shared_limit.h"

namespace ashlar::s3 {

/// Bodies are streamed in blocks of this size.
inline constexpr std::size_t block_bytes = 1 << 20;
/// So much memory is counted, but never refused. The limit on connections bounds its sum.
inline constexpr std::size_t small_block_bytes = 32 << 10;

/// One caller's access to the memory for bodies.
class MemoryBudget {
 public:
  using Reservation = SharedLimit::Claim;

  MemoryBudget(Lane& lane, SharedLimit& memory, std::string caller)
      : lane_(&lane), memory_(&memory), caller_(std::move(caller)) {}

  /// Reserves `bytes`, or only small_block_bytes if the caller has no room. A transfer thus never
  /// waits for another one.
  Reservation reserve_block(std::size_t bytes) const;
  /// Suspends until all bytes are available. errors  SlowDown: not within 60 seconds
  Result<Reservation> reserve(std::size_t bytes) const;

 private:
  Lane* lane_;
  SharedLimit* memory_;
  std::string caller_;
};

}  // namespace ashlar::s3
