// A lane that a program's threads run themselves while they wait for it (real_lane.h).
#include <pthread.h>
#include <unistd.h>

#include <cerrno>

#include "core/real_lane.h"

namespace ashlar {
namespace {

/// Nobody may cancel a thread in the middle of other threads' work.
class NoThreadCancel {
 public:
  NoThreadCancel() { ::pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &before_); }
  ~NoThreadCancel() { ::pthread_setcancelstate(before_, nullptr); }
  NoThreadCancel(const NoThreadCancel&) = delete;
  NoThreadCancel& operator=(const NoThreadCancel&) = delete;

 private:
  int before_ = 0;
};

/// The system is asked once for each thread. In a forked child the number is the parent's, which only
/// makes a standby take the lane over too soon.
[[gnu::noinline]] pid_t thread_id() {
  static thread_local const pid_t id = ::gettid();
  return id;
}

/// How long the thread in run() leaves the lane to a program whose calls follow each other.
constexpr Nanos idle_check_interval = std::chrono::milliseconds(2);
/// Without news from the bricks.
constexpr int visits_between_polls = 8;
/// Rounds that a thread that waits for nothing more gives to other fibers: other threads may bring work without end.
constexpr int overtime_max = 16;

}  // namespace

void RealLane::ask(Task work, const std::atomic<std::uint32_t>* is_done, bool may_run) {
  calls_.fetch_add(1);
  calls_begun_.fetch_add(1, std::memory_order_relaxed);
  if (!may_run || !visit(work, is_done)) post(std::move(work));
}

/// False: another thread runs the lane, or is about to.
bool RealLane::visit(Task& work, const std::atomic<std::uint32_t>* is_done) {
  if (!is_lent_ || is_home_called_.load(std::memory_order_relaxed) ||
      is_held_.load(std::memory_order_relaxed) || is_held_.exchange(true))
    return false;
  const NoThreadCancel whole;
  const int error_before = errno;  // programs look at it after calls that succeed, such as readdir
  Runner runner{.thread = thread_id(),
                .stay = is_done ? Stay::until_done : Stay::while_busy,
                .is_done = is_done};
  begin(runner);
  spawn(std::move(work));
  loop(runner);
  errno = error_before;
  return true;
}

void RealLane::begin(Runner& runner) {
  std::lock_guard lock(standby_mutex_);
  runner_ = &runner;
}

/// Asked after each round of the loop.
bool RealLane::may_leave(Runner& runner) {
  switch (runner.stay) {
    case Stay::at_home:
      if (calls_begun_.load(std::memory_order_relaxed) == runner.calls_seen) return false;
      [[fallthrough]];
    case Stay::while_calls:
      if (calls_.load() > 0) return false;
      break;
    case Stay::until_done:
      if (runner.is_done->load(std::memory_order_relaxed) == 0) return false;
      // What the call has left to others, such as a message to a brick, goes on its way first.
      [[fallthrough]];
    case Stay::while_busy:
      if (++runner.overtime > overtime_max) return true;
      break;
  }
  if (has_ready()) return false;
  if (++visits_without_poll_ < visits_between_polls) return true;
  visits_without_poll_ = 0;
  poll(Nanos(0));
  return !has_ready();
}

void RealLane::leave() {
  const bool has_more = has_ready();
  current_slot() = nullptr;
  {
    std::lock_guard lock(standby_mutex_);
    runner_ = nullptr;
  }
  is_held_.store(false);
  // Who came meanwhile saw that the lane is held, and relied on us.
  if (has_more || calls_.load() > 0 || inbox_full_.load() || is_home_waiting_.load()) call_home();
}

void RealLane::call_home() {
  {
    std::lock_guard lock(standby_mutex_);
    is_home_waiting_ = false;
    is_home_called_ = true;
  }
  home_.notify_one();
}

/// The thread in run() lets others run the lane until it is needed. False: the lane has ended.
bool RealLane::rest() {
  std::unique_lock lock(standby_mutex_);
  while (!ended_) {
    const std::uint64_t seen = calls_begun_.load();
    home_.wait_for(lock, idle_check_interval, [&] { return ended_ || is_home_called_.load(); });
    if (ended_ || (!is_home_called_ && calls_begun_.load() != seen)) continue;
    is_home_waiting_ = true;
    if (!is_held_.exchange(true)) {
      is_home_waiting_ = is_home_called_ = false;
      return true;
    }
    home_.wait(lock, [&] { return ended_ || !is_home_waiting_.load(); });
  }
  return false;
}

}  // namespace ashlar
