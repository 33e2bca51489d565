// Counts the writes that the quota of another child may not include yet.
#pragma once

#include <chrono>
#include <cstdint>

#include "core/lane.h"

namespace ashlar::stripe {

/// Bricks learn of each other's usage within about two seconds. This class counts the bytes that
/// were written in the current period and in the one before it.
class RecentWrites {
 public:
  /// Counts a write, and returns a sum that includes all writes of the last `period`.
  std::uint64_t add(Nanos now, std::uint64_t bytes) {
    if (now - start_ >= period) {
      previous_ = now - start_ < 2 * period ? current_ : 0;
      current_ = 0;
      start_ = now;
    }
    current_ += bytes;
    return previous_ + current_;
  }

 private:
  static constexpr std::chrono::seconds period{3};

  Nanos start_{};
  std::uint64_t current_ = 0, previous_ = 0;
};

}  // namespace ashlar::stripe
