// The production lane: event loop, busy-polling, thread pool, and take-over by a standby thread.
#include "core/runtime/real_lane.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sched.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <ranges>

#include "core/check.h"
#include "core/iobuf.h"
#include "core/process/exit_cause.h"
#include "core/runtime/idle_memory.h"
#include "core/runtime/processor_wait.h"
#include "core/runtime/real_lane_threads.h"
#include "core/runtime/transfer.h"

namespace ashlar {
namespace {

/// When all of these threads are blocked, the lane stalls. A frozen file system blocks one for each
/// request that changes it, so the limit is far above that of the pool.
constexpr std::size_t standbys_max = 1024;

/// Transfers that are in the pools of this process.
std::atomic<std::size_t> transfers_running{0};

Nanos clock_value(clockid_t clock) {
  timespec time;
  ::clock_gettime(clock, &time);
  return std::chrono::seconds(time.tv_sec) + Nanos(time.tv_nsec);
}

/// Whether a thread of this process sleeps in a system call, rather than runs or waits for a
/// processor. source  proc(5), /proc/pid/stat
bool is_asleep(pid_t thread) {
  char path[64], text[512];
  *fmt::format_to(path, "/proc/self/task/{}/stat", thread) = '\0';
  const int fd = ::open(path, O_RDONLY | O_CLOEXEC);
  if (fd < 0) return true;
  const ssize_t got = ::read(fd, text, sizeof text - 1);
  ::close(fd);
  if (got <= 0) return true;
  const std::string_view stat(text, static_cast<std::size_t>(got));
  const std::size_t state = stat.rfind(") ");
  return state == std::string_view::npos || !stat.substr(state + 2).starts_with('R');
}

/// A polling thread that yields to a program that computes misses its events for a whole time
/// slice, whereas they would wake it from a sleep. If that happens often, polling pauses.
class LostSlices {
 public:
  bool may_poll(Nanos now) const { return now >= paused_until_; }
  void record_yield(Nanos length, Nanos now) {
    if (length < slice_min)
      short_yields_ = std::min(short_yields_ + 1, rare_after);
    else if (std::exchange(short_yields_, 0) < rare_after)
      paused_until_ = now + std::min(pause_factor * length, pause_max);
  }

 private:
  static constexpr Nanos slice_min = std::chrono::microseconds(700);
  static constexpr Nanos pause_max = std::chrono::seconds(1);
  static constexpr int rare_after = 32, pause_factor = 50;

  int short_yields_ = rare_after;  ///< Since the last lost slice.
  Nanos paused_until_{0};
};

}  // namespace

RealLane::RealLane() : wakeup_fd_(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) {
  check(wakeup_fd_ >= 0, "the system gives an eventfd");
  check(::getrandom(random_state_, sizeof random_state_, 0) == sizeof random_state_,
        "the system gives random bytes");
  event_config* config = event_config_new();
  event_config_set_flag(config, EVENT_BASE_FLAG_NOLOCK);
  base_ = event_base_new_with_config(config);
  event_config_free(config);
  check(base_ != nullptr, "libevent gives an event base");
  wakeup_ = event_new(
      base_, wakeup_fd_, EV_READ | EV_PERSIST | EV_ET, [](evutil_socket_t, short, void*) {},
      nullptr);
  event_add(wakeup_, nullptr);
  timer_ = evtimer_new(base_, [](evutil_socket_t, short, void*) {}, nullptr);
}

RealLane::~RealLane() {
  {
    std::lock_guard lock(pool_mutex_);
    pool_stop_ = true;
  }
  pool_wakeup_.notify_all();
  for (std::thread& thread : pool_) thread.join();
  for (auto& signal : signals_) event_free(signal->source);
  if (ends_ != nullptr) event_free(ends_);
  if (ends_fd_ >= 0) ::close(ends_fd_);
  event_free(timer_);
  event_free(wakeup_);
  event_base_free(base_);
  ::close(wakeup_fd_);
}

RealLane& RealLane::current() { return static_cast<RealLane&>(Lane::current()); }

Nanos RealLane::now() const { return clock_value(CLOCK_MONOTONIC); }

FileTime RealLane::wall_time() const {
  timespec time;
  ::clock_gettime(CLOCK_REALTIME, &time);
  return {.sec = time.tv_sec, .nsec = static_cast<std::uint32_t>(time.tv_nsec)};
}

// xoroshiro128+ by Blackman and Vigna: quick, and good enough for gfids and back-off.
std::uint64_t RealLane::random() {
  auto rotate = [](std::uint64_t x, int k) { return x << k | x >> (64 - k); };
  const std::uint64_t a = random_state_[0], result = a + random_state_[1];
  const std::uint64_t b = random_state_[1] ^ a;
  random_state_[0] = rotate(a, 24) ^ b ^ b << 16;
  random_state_[1] = rotate(b, 37);
  return result;
}

// --- Running ------------------------------------------------------------------------------------

namespace {

/// The caller must examine its condition again afterwards, as after a spurious wake-up.
void wait_or_trim_heap(std::condition_variable& wakeup, std::unique_lock<std::mutex>& lock) {
  if (!idle_memory::is_trim_due()) return wakeup.wait(lock);
  lock.unlock();
  idle_memory::trim_heap_if_due();
  lock.lock();
}

}  // namespace

void RealLane::run() {
  const exit_cause::SignalStack signal_stack;
  check(current_slot() == nullptr, "a thread runs one lane");
  const LaneThread role(LaneThread::Role::lane);
  Runner runner{.thread = ::gettid()};
  {
    std::lock_guard lock(standby_mutex_);
    standby_stop_ = ended_ = false;
    runner_ = &runner;  // the standby looks at it at once
    add_standby_locked();
  }
  loop(runner);
  while (is_lent_ && rest()) {
    Runner again{.thread = runner.thread, .calls_seen = calls_begun_};
    begin(again);
    loop(again);
  }
  std::unique_lock lock(standby_mutex_);
  while (!ended_) wait_or_trim_heap(home_, lock);
  standby_stop_ = true;
  std::vector<std::thread> standbys = std::move(standbys_);
  lock.unlock();
  standby_wakeup_.notify_all();
  watcher_wanted_.notify_all();
  for (std::thread& thread : standbys) thread.join();
  stop_ = false;
}

void RealLane::loop(Runner& runner) {
  current_slot() = this;
  // Asking the kernel costs more than several switches, so ready fibers go on for some turns first.
  constexpr int turns_between_polls = 8;
  int turns = 0;
  while (!stop_.load(std::memory_order_relaxed)) {
    // A bounded batch, so that a crowd of busy fibers cannot keep readiness from being seen.
    for (std::size_t left = ready_count_; left > 0; --left) {
      Fiber* fiber = take_ready();
      if (!fiber) break;
      if (!resume(*fiber)) {
        current_slot() = nullptr;
        // The thread that took over still writes to `runner` until it lets go of this.
        std::lock_guard lock(standby_mutex_);
        check(!runner.owns_lane, "a lane is lost by take-over only");
        return;
      }
    }
    drain_inbox();
    poll_sources();
    if (next_timer() != never) fire_timers();
    if (stop_) break;
    if (is_lent_ && may_leave(runner)) return leave();
    if (has_ready() && ++turns < turns_between_polls) continue;
    turns = 0;
    if (has_ready()) {
      poll(Nanos(0));
    } else if (busy_poll_finds_nothing()) {
      if (release_idle_fibers()) {
        idle_memory::release();
        idle_memory::trim_heap_if_due();
        // Each thread has a heap of its own, which only it can trim.
        for (auto* idle_threads : {&pool_wakeup_, &watcher_wanted_, &standby_wakeup_, &home_})
          idle_threads->notify_all();
      }
      poll(std::min({next_timer(), next_fiber_release(), IoBuf::release_idle_blocks(now())}));
    }
  }
  current_slot() = nullptr;
  std::lock_guard lock(standby_mutex_);
  ended_ = true;
  home_.notify_all();
}

/// Busy-polls for up to busy_poll_time_, and returns false if it finds work. It stops early if
/// other threads need the processor: each poll delays them, and a sleeping thread is woken as soon
/// as the processor is free.
bool RealLane::busy_poll_finds_nothing() {
  constexpr int empty_polls_max = 8;  // in a row; then most waits are long and polling is wasted
  constexpr int pause_between = 32;   // sleeps before polling is tried again
  // A transfer takes longer than a wake-up, and may need this processor.
  if (transfers_running.load(std::memory_order_relaxed) > 0) return true;
  if (expects_news_ && !expects_news_()) return true;
  if (empty_polls_ >= empty_polls_max && ++empty_polls_ < empty_polls_max + pause_between)
    return true;
  constexpr Nanos used_by_others = std::chrono::microseconds(40);
  thread_local LostSlices lost_slices;
  Nanos before = now();
  if (!lost_slices.may_poll(before) || before < crowded_until_.load(std::memory_order_relaxed))
    return true;
  const Nanos end = std::min(before + busy_poll_time_, next_timer());
  do {
    if (!poll_sources()) poll(Nanos(0));
    if (has_ready() || inbox_full_.load(std::memory_order_relaxed)) {
      empty_polls_ = 0;
      return false;
    }
    ::sched_yield();
    const Nanos after = now();
    const Nanos lost = after - std::exchange(before, after);
    lost_slices.record_yield(lost, after);
    record_yield(lost > used_by_others, after);
    if (lost > used_by_others) return true;
  } while (before < end);
  empty_polls_ = empty_polls_ < empty_polls_max ? empty_polls_ + 1 : empty_polls_max;
  return true;
}

/// Polling saves the time that an idle processor needs to wake up. On a busy one it only adds
/// system calls and context switches, so it pauses if many yields give the processor away.
void RealLane::record_yield(bool has_lost_processor, Nanos now) {
  constexpr int weight_of_loss = 4, crowded_from = 12, crowding_max = 16;
  constexpr Nanos pause = std::chrono::milliseconds(20);
  crowding_ = std::clamp(crowding_ + (has_lost_processor ? weight_of_loss : -1), 0, crowding_max);
  if (has_lost_processor && crowding_ >= crowded_from)
    crowded_until_.store(now + pause, std::memory_order_relaxed);
}

bool RealLane::add_polled_source(PolledSource& source) {
  if (std::exchange(source.is_used_, true)) return false;
  polled_sources_.push_back(&source);
  return true;
}

void RealLane::forget(PolledSource& source) {
  if (std::exchange(source.is_used_, false)) std::erase(polled_sources_, &source);
}

bool RealLane::poll_sources() {
  bool has_news = false;
  for (PolledSource* source : polled_sources_) has_news |= source->poll_once();
  return has_news;
}

/// Returns false if work has arrived while the lane was preparing to sleep.
bool RealLane::may_sleep() {
  for (PolledSource* source : polled_sources_) source->prepare_to_sleep();
  const bool has_news = poll_sources();
  for (PolledSource* source : polled_sources_) source->is_used_ = false;
  polled_sources_.clear();
  return !has_news;
}

void RealLane::poll(Nanos until) {
  if (until == Nanos(0)) {
    event_base_loop(base_, EVLOOP_ONCE | EVLOOP_NONBLOCK);
    return;
  }
  polling_.store(true);
  if (inbox_full_.load() || !may_sleep()) {
    polling_.store(false);
    return;
  }
  if (until != never) {
    const auto wait = std::max(Nanos(0), until - now());
    const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(wait);
    const timeval value{
        .tv_sec = seconds.count(),
        .tv_usec = std::chrono::ceil<std::chrono::microseconds>(wait - seconds).count()};
    evtimer_add(timer_, &value);
  }
  event_base_loop(base_, EVLOOP_ONCE);
  if (until != never) evtimer_del(timer_);
  polling_.store(false, std::memory_order_relaxed);
}

void RealLane::stop() { stop_ = true; }

// --- From other threads -------------------------------------------------------------------------

void RealLane::wake_from_outside() {
  inbox_full_.store(true);
  if (is_lent_ && !is_held_.load()) return call_home();
  if (!polling_.load()) return;
  const std::uint64_t one = 1;
  // The only failure is EAGAIN when the counter is full, and then the lane wakes all the same.
  [[maybe_unused]] const ssize_t written = ::write(wakeup_fd_, &one, sizeof one);
}

void RealLane::post(Task task) {
  {
    std::lock_guard lock(inbox_mutex_);
    inbox_tasks_.push_back(std::move(task));
  }
  wake_from_outside();
}

void RealLane::hand_in(Fiber& fiber) {
  {
    std::lock_guard lock(inbox_mutex_);
    inbox_fibers_.push_back(&fiber);
  }
  wake_from_outside();
}

void RealLane::drain_inbox() {
  if (!inbox_full_.load(std::memory_order_relaxed) || !inbox_full_.exchange(false)) return;
  std::vector<Task> tasks;
  std::vector<Fiber*> fibers;
  {
    std::lock_guard lock(inbox_mutex_);
    tasks.swap(inbox_tasks_);
    fibers.swap(inbox_fibers_);
  }
  for (Fiber* fiber : fibers) make_ready(*fiber);
  for (Task& task : tasks) spawn(std::move(task));
}

// --- Pool for work that blocks ------------------------------------------------------------------

void RealLane::run_offloaded(Priority priority, Task& work) {
  Fiber& fiber = this_fiber::get();
  const Job job{.work = &work, .fiber = &fiber};
  const bool is_transfer = priority == transfer_priority;
  if (is_transfer && keeps_transfers_when_busy_ && is_short_of_processors()) return work();
  std::unique_lock lock(pool_mutex_);
  // An idle thread may already have been woken for a queued job. A transfer must get a thread of
  // its own, and no other job may count on that thread.
  std::size_t claimed = jobs_.front().size();
  if (is_transfer)
    for (const auto& queue : jobs_ | std::views::drop(1)) claimed += queue.size();
  if (pool_idle_ <= claimed) {
    if (pool_.size() < threads_max) {
      pool_.emplace_back([this] { serve_pool(); });
    } else if (is_transfer) {
      lock.unlock();
      return work();
    }
  }
  if (is_transfer)
    jobs_.front().push_front(job);
  else
    jobs_[static_cast<std::size_t>(priority)].push_back(job);
  lock.unlock();
  pool_wakeup_.notify_one();
  if (is_transfer) ++transfers_running;
  suspend(fiber);
  if (is_transfer) --transfers_running;
}

void RealLane::serve_pool() {
  const exit_cause::SignalStack signal_stack;
  const LaneThread role(LaneThread::Role::pool);
  std::unique_lock lock(pool_mutex_);
  for (;;) {
    auto queue = std::ranges::find_if(jobs_, [](const auto& q) { return !q.empty(); });
    if (queue == jobs_.end()) {
      if (pool_stop_) return;
      ++pool_idle_;
      wait_or_trim_heap(pool_wakeup_, lock);
      --pool_idle_;
      continue;
    }
    const Job job = queue->front();
    queue->pop_front();
    lock.unlock();
    (*job.work)();
    hand_in(*job.fiber);
    lock.lock();
  }
}

bool RealLane::is_short_of_processors() {
  thread_local ProcessorWait wait;
  return wait.is_long(now());
}

// --- Brief work and take-over -------------------------------------------------------------------

void RealLane::run_offloaded_brief(Task& work) {
  Fiber& fiber = this_fiber::get();
  std::uint64_t mine = brief_count_ + 1;
  std::atomic_ref(brief_count_).store(mine, std::memory_order_relaxed);
  brief_.store(mine);
  if (standby_asleep_.load()) {
    // The standby holds the mutex from its last look at brief_ until it waits.
    std::unique_lock(standby_mutex_).unlock();
    standby_wakeup_.notify_one();
  }
  work();
  if (brief_.compare_exchange_strong(mine, 0)) return;
  leave_thread(fiber, [this, &fiber] { hand_in(fiber); });
}

void RealLane::add_standby_locked() {
  standbys_.emplace_back([this] { stand_by(); });
}

void RealLane::stand_by() {
  const exit_cause::SignalStack signal_stack;
  const LaneThread role(LaneThread::Role::standby);
  std::unique_lock lock(standby_mutex_);
  while (!standby_stop_) {
    if (has_watcher_) {
      ++standby_spare_;
      wait_or_trim_heap(watcher_wanted_, lock);
      --standby_spare_;
      continue;
    }
    has_watcher_ = true;
    const bool taken = watch(lock);
    has_watcher_ = false;
    if (!taken) return;
    if (standby_spare_ > 0)
      watcher_wanted_.notify_one();
    else if (standbys_.size() < standbys_max)
      add_standby_locked();
    Runner runner{.thread = ::gettid(), .stay = Stay::while_calls};
    runner_->owns_lane = false;
    runner_ = &runner;
    lock.unlock();
    loop(runner);
    lock.lock();
  }
}

namespace {

/// How often the standby checks whether a lane is blocked. Each check wakes a thread and takes some
/// microseconds of processor time from fops. Calls that wait for a disk come in bursts, so checks
/// are frequent only right after such a call. They are rarest while they would preempt other work.
class TakeoverCheckRate {
 public:
  Nanos interval(Nanos now, Nanos crowded_until) const {
    constexpr Nanos burst_time = std::chrono::milliseconds(50);
    constexpr Nanos stall_memory = std::chrono::seconds(1);
    constexpr Nanos crowd_memory = std::chrono::milliseconds(100);
    const Nanos since_stall = now - stuck_at_.load();
    if (since_stall < burst_time) return RealLane::takeover_after;
    const bool is_rare = since_stall > stall_memory && now < crowded_until + crowd_memory;
    return (is_rare ? 25 : 5) * RealLane::takeover_after;
  }
  void was_stuck(Nanos now) { stuck_at_ = now; }

 private:
  std::atomic<Nanos> stuck_at_{Nanos(0)};
};
TakeoverCheckRate takeover_check_rate;  // of all lanes of the process: they share the disks

}  // namespace

/// True when this thread has taken the lane; false when the lane ends.
bool RealLane::watch(std::unique_lock<std::mutex>& lock) {
  // A round costs about as much as being woken for the next call.
  constexpr int idle_rounds_max = 3;
  // A thread that waits for a processor, or uses one, gains nothing from a take-over for a while.
  constexpr int runnable_rounds_max = 25;
  std::uint64_t seen = 0, calls_seen = 0;
  int idle_rounds = 0, stuck_rounds = 0;
  // Once the lane has ended, its last runner may be gone.
  while (!standby_stop_ && !ended_) {
    if (idle_rounds > idle_rounds_max) {
      standby_asleep_.store(true);
      if (brief_.load() == 0) wait_or_trim_heap(standby_wakeup_, lock);
      standby_asleep_.store(false);
      idle_rounds = 0;
      continue;
    }
    const pid_t runner = runner_ ? runner_->thread : 0;
    lock.unlock();
    std::this_thread::sleep_for(takeover_check_rate.interval(now(), crowded_until_.load()));
    std::uint64_t now_in = brief_.load();
    const bool is_stuck = now_in != 0 && now_in == seen;
    stuck_rounds = is_stuck ? stuck_rounds + 1 : 0;
    const bool may_take = is_stuck && (stuck_rounds > runnable_rounds_max || is_asleep(runner));
    lock.lock();
    if (may_take && brief_.compare_exchange_strong(now_in, 0)) {
      takeover_check_rate.was_stuck(now());
      return true;
    }
    const std::uint64_t calls = std::atomic_ref(brief_count_).load(std::memory_order_relaxed);
    idle_rounds = std::exchange(calls_seen, calls) == calls ? idle_rounds + 1 : 0;
    seen = now_in;
  }
  return false;
}

// --- Signals and file descriptors ---------------------------------------------------------------

Result<Void> RealLane::on_signal(int signal, std::function<void()> handler) {
  for (auto& known : signals_)
    if (event_get_signal(known->source) == signal)
      return fail(Errno::addrinuse, "lane", "the signal has a handler already");
  auto& added = signals_.emplace_back(std::make_unique<Signal>());
  added->lane = this;
  added->handler = std::move(handler);
  added->source = evsignal_new(
      base_, signal,
      [](evutil_socket_t, short, void* arg) {
        auto* self = static_cast<Signal*>(arg);
        self->lane->spawn([self] { self->handler(); });
      },
      added.get());
  event_add(added->source, nullptr);
  return Void{};
}

/// Returns false if the kernel has no resources for that.
bool RealLane::report_end(FdWatch& watch, int fd) {
  if (ends_fd_ < 0) {
    ends_fd_ = ::epoll_create1(EPOLL_CLOEXEC);
    if (ends_fd_ < 0) return false;
    ends_ = event_new(
        base_, ends_fd_, EV_READ | EV_PERSIST,
        [](evutil_socket_t, short, void* lane) { static_cast<RealLane*>(lane)->wake_ended(); },
        this);
    check(ends_ != nullptr && event_add(ends_, nullptr) == 0, "an epoll instance can be watched");
  }
  epoll_event wanted{.events = EPOLLRDHUP, .data = {.ptr = &watch}};  // errors are always reported
  return ::epoll_ctl(ends_fd_, EPOLL_CTL_ADD, fd, &wanted) == 0;
}

void RealLane::wake_ended() {
  std::array<epoll_event, 32> ended{};
  const int count = ::epoll_wait(ends_fd_, ended.data(), ended.size(), 0);
  for (const epoll_event& one : ended | std::views::take(std::max(count, 0))) {
    auto& watch = *static_cast<FdWatch*>(one.data.ptr);
    watch.stop_watching_for_end();
    watch.readable_ = true;
    watch.wake_readers();
  }
}

FdWatch::FdWatch(RealLane& lane, int fd, Trigger trigger) : lane_(lane) {
  const int trigger_flag = trigger == Trigger::edge ? EV_ET : 0;
  event_ = event_new(
      lane.base(), fd, static_cast<short>(EV_READ | EV_PERSIST | trigger_flag),
      [](evutil_socket_t, short, void* arg) {
        auto* self = static_cast<FdWatch*>(arg);
        self->readable_ = true;
        self->readers_.wake_all();
      },
      this);
  check(event_ && event_add(event_, nullptr) == 0, "the descriptor can be watched");
}

void FdWatch::watch_for_end() { may_have_ended_ = !lane_.report_end(*this, event_get_fd(event_)); }

void FdWatch::stop_watching_for_end() {
  if (std::exchange(may_have_ended_, true)) return;
  check(::epoll_ctl(lane_.ends_fd_, EPOLL_CTL_DEL, event_get_fd(event_), nullptr) == 0,
        "a socket stays open while it is watched");
}

FdWatch::~FdWatch() {
  stop_watching_for_end();
  event_free(event_);
  if (writable_event_) event_free(writable_event_);
}

Wake FdWatch::wait_readable(Nanos deadline) {
  if (std::exchange(readable_, false)) return Wake::signaled;
  const Wake wake = readers_.wait(deadline);
  readable_ = false;
  return wake;
}

Wake FdWatch::wait_writable(Nanos deadline) {
  // Edge-triggered like the read event, because libevent cannot mix both kinds. A descriptor that
  // is writable already fires too.
  if (!writable_event_)
    writable_event_ = event_new(
        lane_.base(), event_get_fd(event_), EV_WRITE | EV_ET,
        [](evutil_socket_t, short, void* arg) { static_cast<FdWatch*>(arg)->writers_.wake_all(); },
        this);
  check(writable_event_ && event_add(writable_event_, nullptr) == 0,
        "the descriptor can be watched");
  return writers_.wait(deadline);
}

}  // namespace ashlar
