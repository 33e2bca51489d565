// A lent lane: the threads of an application run the lane while they wait for their calls
// (docs/internals/runtime.md).
#include <pthread.h>
#include <unistd.h>

#include <cerrno>

#include "core/runtime/real_lane.h"

namespace ashlar {
namespace {

/// Disables pthread cancellation, because the thread runs the work of other threads too.
class NoThreadCancel {
 public:
  NoThreadCancel() { ::pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &before_); }
  ~NoThreadCancel() { ::pthread_setcancelstate(before_, nullptr); }
  NoThreadCancel(const NoThreadCancel&) = delete;
  NoThreadCancel& operator=(const NoThreadCancel&) = delete;

 private:
  int before_ = 0;
};

/// Cached for each thread. A forked child sees the parent's id, which only makes a standby take the
/// lane over too early.
[[gnu::noinline]] pid_t thread_id() {
  static thread_local const pid_t id = ::gettid();
  return id;
}

/// How long the thread in run() leaves the lane to a program whose calls follow each other.
constexpr Nanos idle_check_interval = std::chrono::milliseconds(2);
/// The descriptors are polled on every so many visits, if nothing else has polled them.
constexpr int visits_between_polls = 8;
/// A thread whose own call is done runs other fibers for at most so many rounds, because other
/// threads may supply work without end.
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
      // First let the work that the call has left behind, such as a message to a brick, get under
      // way.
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
  // Threads that arrived meanwhile found the lane held, and rely on this thread to hand it on.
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
