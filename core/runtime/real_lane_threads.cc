// The process-wide list of the threads of lanes.
#include "core/runtime/real_lane_threads.h"

#include <pthread.h>
#include <unistd.h>

#include <mutex>
#include <vector>

#include "core/check.h"

namespace ashlar {
namespace {

struct LaneThreads {
  std::mutex mutex;
  std::vector<const LaneThread*> all;
};

/// Never destroyed, because a lane may outlive static objects. A forked child has none of the
/// threads.
LaneThreads& lane_threads() {
  static LaneThreads* const threads = [] {
    ::pthread_atfork([] { lane_threads().mutex.lock(); }, [] { lane_threads().mutex.unlock(); },
                     [] {
                       lane_threads().all.clear();
                       lane_threads().mutex.unlock();
                     });
    return new LaneThreads;
  }();
  return *threads;
}

}  // namespace

LaneThread::LaneThread(Role role) : role_(role) {
  constexpr const char* names[] = {"ashlar-lane", "ashlar-standby", "ashlar-pool"};
  if (::gettid() != ::getpid())
    ::pthread_setname_np(::pthread_self(), names[static_cast<std::size_t>(role)]);
  check(::pthread_getcpuclockid(::pthread_self(), &clock_) == 0, "a thread has a clock");
  const std::lock_guard lock(lane_threads().mutex);
  lane_threads().all.push_back(this);
}

LaneThread::~LaneThread() {
  const std::lock_guard lock(lane_threads().mutex);
  std::erase(lane_threads().all, this);
}

LaneThread::CpuTimes LaneThread::cpu_times() {
  CpuTimes times;
  const std::lock_guard lock(lane_threads().mutex);
  for (const LaneThread* thread : lane_threads().all) {
    timespec used{};
    check(::clock_gettime(thread->clock_, &used) == 0, "a listed thread exists");
    (thread->role_ == Role::pool ? times.pool : times.lane) +=
        std::chrono::seconds(used.tv_sec) + Nanos(used.tv_nsec);
  }
  return times;
}

}  // namespace ashlar
