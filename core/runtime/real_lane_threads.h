// Names the threads of a RealLane, and adds up their processor time for statedumps.
#pragma once

#include <cstdint>
#include <ctime>

#include "core/fiber.h"

namespace ashlar {

/// While it exists, the calling thread's processor time counts for the lanes or for their pools.
class LaneThread {
 public:
  enum class Role : std::uint8_t { lane, standby, pool };

  /// Also names the thread after its role, unless it is the main thread, which names the process.
  explicit LaneThread(Role role);
  ~LaneThread();
  LaneThread(const LaneThread&) = delete;
  LaneThread& operator=(const LaneThread&) = delete;

  struct CpuTimes {
    Nanos lane{0};  ///< Includes the standby threads, which run a lane after a take-over.
    Nanos pool{0};
  };
  /// The totals of this process's threads that exist now. Any thread.
  static CpuTimes cpu_times();

 private:
  const Role role_;
  clockid_t clock_ = 0;
};

}  // namespace ashlar
