// How soon glusterd starts a process again, and what it reports about one that crashes.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>

#include "core/fiber.h"

namespace ashlar::glusterd {

/// Spaces the starts of one process by 1, 2, 4, 8, 16 and then 20 seconds. A start that comes more
/// than a minute after the previous one begins the series anew.
class Backoff {
 public:
  Nanos next_start() const { return last_start_ + delay_; }
  void count_start(Nanos now) {
    using std::chrono::seconds;
    if (now > last_start_ + seconds(60)) delay_ = {};
    delay_ = std::clamp<Nanos>(2 * delay_, seconds(1), seconds(20));
    last_start_ = now;
  }

 private:
  Nanos last_start_{}, delay_{};
};

/// The member names are JSON field names in the protocol between nodes. Do not rename them.
struct RestartFacts {
  static constexpr std::chrono::minutes crash_window{10};

  std::uint64_t crashes = 0;  // within crash_window
  std::string signal;         // of the last crash
  bool has_crashed = false;   // it has not run since its last crash
  bool is_restarting = false;
  std::string failure;  // why its last start failed; empty if it has run since

  bool keeps_crashing() const { return crashes >= 3; }
  /// "has crashed 3 times in the last 10 minutes, most recently with SIGSEGV"
  std::string crash_text() const;
  /// How to find the cause of a process's crashes on `host`.
  static std::string crash_remedy(const std::string& host);
};

}  // namespace ashlar::glusterd
