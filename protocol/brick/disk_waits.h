// How a brick tells its clients that lookups are waiting for a hard disk. See
// docs/internals/replication.md#cold-disks.
#pragma once

#include <bit>
#include <chrono>
#include <cstdint>

#include "core/dict.h"
#include "core/lane.h"
#include "protocol/keys.h"

namespace ashlar::disk_waits {

/// On a brick: whether its latest lookups took as long as a seek. One slow lookup proves nothing,
/// because the process may have been preempted.
class Gauge {
 public:
  /// Records the duration of a lookup. Returns whether the reply is to report a wait.
  bool record(Nanos duration) {
    const bool is_slow = duration >= seek_min;
    latest_ = ((latest_ << 1U) | (is_slow ? 1U : 0U)) & window;
    return is_slow && std::popcount(latest_) >= 2;
  }

 private:
  static constexpr Nanos seek_min = std::chrono::milliseconds(3);
  static constexpr std::uint32_t window = 0b1111;

  std::uint32_t latest_ = 0;  ///< One bit for each lookup, set if it was slow.
};

/// On a client: whether a brick has recently reported such a wait.
class Reports {
 public:
  void read(const Dict& reply, Nanos now) {
    if (reply.contains(lookup_keys::disk_wait)) valid_until_ = now + valid_for;
  }
  bool is_recent(Nanos now) const { return now < valid_until_; }

 private:
  static constexpr Nanos valid_for = std::chrono::seconds(2);

  Nanos valid_until_ = Nanos::min();
};

}  // namespace ashlar::disk_waits
