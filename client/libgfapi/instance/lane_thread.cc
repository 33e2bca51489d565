// Starts, pauses and stops the thread that runs an instance's lane.
#include "client/libgfapi/instance/lane_thread.h"

#include <event2/event.h>
#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include <set>

namespace ashlar::gfapi {
namespace {

/// How long a fork waits for the lane to pause. A lane that needs longer is stuck.
constexpr Nanos pause_timeout = std::chrono::seconds(2);

}  // namespace

bool Gate::wait_for(Nanos duration) const {
  constexpr Nanos step = std::chrono::microseconds(50);
  for (Nanos waited{0}; waited < duration; waited += step) {
    if (is_open_.load(std::memory_order_acquire) != 0) return true;
    std::this_thread::sleep_for(step);
  }
  return is_open_.load(std::memory_order_acquire) != 0;
}

std::thread start_thread(const char* name, Task body) {
  sigset_t all, before;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  std::thread thread(std::move(body));
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  ::pthread_setname_np(thread.native_handle(), name);
  return thread;
}

LaneThread::LaneThread() : lane_(std::make_unique<RealLane>()), user_(::geteuid()) {
  lane_->lend();
  thread_ = start_thread("gfapi-lane", [lane = lane_.get()] { lane->run(); });
}

LaneThread::~LaneThread() {
  lane_->post([lane = lane_.get()] { lane->stop(); });
  thread_.join();
}

void LaneThread::pause() {
  pause_ = std::make_shared<Pause>();
  // The gates are shared because the lane may still use them after resume() has returned.
  lane_->post([pause = pause_] {
    pause->is_paused.open();
    pause->is_over.wait();
  });
  pause_->is_paused.wait_for(pause_timeout);
}

void LaneThread::resume() {
  pause_->is_over.open();
  pause_.reset();
}

void LaneThread::close_inherited_fds() {
  // An inherited socket would keep the connection open after the parent exits, and with it the
  // locks that a brick granted on it.
  std::set<int> descriptors;
  event_base_foreach_event(
      lane_->base(),
      [](const event_base*, const event* one, void* found) {
        const int fd = event_get_fd(one);
        if (fd >= 0 && !(event_get_events(one) & EV_SIGNAL))
          static_cast<std::set<int>*>(found)->insert(fd);
        return 0;
      },
      &descriptors);
  for (const int fd : descriptors) ::close(fd);
}

}  // namespace ashlar::gfapi
