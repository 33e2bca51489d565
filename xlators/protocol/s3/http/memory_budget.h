// Limits the memory that the bodies of all requests and replies take together.
#pragma once

#include <cstddef>
#include <list>

#include "core/result.h"
#include "core/sync.h"

namespace ashlar::s3 {

/// Bodies are streamed in blocks of this size.
inline constexpr std::size_t block_bytes = 1 << 20;

/// Requests get memory in the order in which they ask. A request that waits must not hold a
/// reservation that only it can release, or the requests could wait for each other.
class MemoryBudget {
 public:
  /// A smaller reservation is counted but never waits, so that stalled transfers of large objects
  /// do not stop the requests for small ones. The limit on connections bounds their sum.
  static constexpr std::size_t waiting_bytes_min = (32 << 10) + 1;

  /// Returns its bytes to the budget when it is destroyed.
  class Reservation {
   public:
    Reservation() = default;
    Reservation(Reservation&& other) noexcept
        : budget_(std::exchange(other.budget_, nullptr)), bytes_(other.bytes_) {}
    Reservation& operator=(Reservation other) noexcept {
      std::swap(budget_, other.budget_);
      std::swap(bytes_, other.bytes_);
      return *this;
    }
    ~Reservation();

   private:
    friend class MemoryBudget;
    Reservation(MemoryBudget& budget, std::size_t bytes) : budget_(&budget), bytes_(bytes) {}
    MemoryBudget* budget_ = nullptr;
    std::size_t bytes_ = 0;
  };

  MemoryBudget(Lane& lane, std::size_t bytes_max) : lane_(lane), bytes_max_(bytes_max) {}

  /// Suspends until the bytes are available. errors  SlowDown: not within 60 seconds
  Result<Reservation> reserve(std::size_t bytes);
  std::size_t used_bytes() const { return used_bytes_; }

 private:
  void wake_first();

  Lane& lane_;
  const std::size_t bytes_max_;
  std::size_t used_bytes_ = 0;
  std::list<Condition> waiters_;
};

}  // namespace ashlar::s3
