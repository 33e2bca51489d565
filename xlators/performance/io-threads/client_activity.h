// Decides whether clients are using a brick, so that background work should yield to them.
#pragma once

#include <chrono>
#include <cstdint>
#include <utility>

#include "core/fiber.h"

namespace ashlar {

class ClientActivity {
 public:
  /// Counts a client's request.
  /// cost  reads no clock
  void count() { ++requests_; }
  void count_read() { ++reads_; }
  /// A process on this host is about to read a file directly, and the brick will not see those
  /// reads. It is a client if clients have read through the brick just before.
  void count_local_reader(Nanos now) {
    if (std::exchange(reads_, 0) > 0) busy_until_ = now + local_reads_last;
  }

  /// Whether clients were active since the last sample. A few requests, such as those of a
  /// monitoring program, do not count.
  bool is_busy(Nanos now) {
    if (const Nanos elapsed = now - sampled_at_; elapsed >= sample_interval_min) {
      was_busy_ = requests_ >= static_cast<std::uint64_t>(elapsed / busy_spacing_max);
      requests_ = 0;
      sampled_at_ = now;
    }
    return was_busy_ || now < busy_until_;
  }

 private:
  static constexpr Nanos sample_interval_min = std::chrono::milliseconds(500);
  static constexpr Nanos busy_spacing_max = std::chrono::milliseconds(100);
  /// A client asks again after five seconds, see docs/internals/local-transport.md.
  static constexpr Nanos local_reads_last = std::chrono::seconds(6);

  std::uint64_t requests_ = 0, reads_ = 0;
  Nanos sampled_at_{0}, busy_until_{0};
  bool was_busy_ = false;
};

}  // namespace ashlar
