// RealLane, the lane of production processes, and waiting for file descriptors
// (docs/internals/runtime.md).
#pragma once

#include <event2/event.h>

#include <array>
#include <atomic>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>
#include <vector>

#include "core/lane.h"
#include "core/result.h"

namespace ashlar {

/// A source of events that has no descriptor, such as a ring in shared memory. After
/// add_polled_source() the lane polls it after each turn, until the lane sleeps.
class PolledSource {
 public:
  PolledSource() = default;
  PolledSource(const PolledSource&) = delete;
  PolledSource& operator=(const PolledSource&) = delete;
  virtual ~PolledSource() = default;
  /// Wakes the waiting fiber if there is an event, and returns whether there was one.
  virtual bool poll_once() = 0;
  /// The lane is about to sleep, so the next event must wake it. It polls once more after this
  /// call.
  virtual void prepare_to_sleep() = 0;

 private:
  friend class RealLane;
  bool is_used_ = false;
};

class FdWatch;

/// A lane on the real host: libevent for descriptors, signals and timers, and a thread pool for
/// blocking calls.
///
/// One thread at a time runs the lane. Work given to offload_brief runs on that thread. A standby
/// thread checks periodically whether the first thread is blocked in the same call, and if so takes
/// the lane over and runs the other fibers. When the blocked call returns, its thread hands the
/// fiber back to the lane and becomes a standby.
///
/// Before it sleeps, an idle lane busy-polls for `busy_poll_time` and yields the processor between
/// polls. Waking a sleeping thread takes 20 to 50 µs on a virtual machine, longer than a brick
/// needs for most replies. The lane backs off when polling rarely finds work. A brick polls only
/// for `server_busy_poll_time`, because it cannot know whether a request will come, and its clients
/// need the processors too. While other threads keep using its processor, a lane does not poll.
///
/// A lent lane (lend()) is run by the application's threads while they wait for their calls. The
/// thread in run() sleeps meanwhile. It resumes when a call is left with no thread waiting on the
/// lane, or when calls stop arriving.
class RealLane final : public Lane {
 public:
  static constexpr Nanos takeover_after = std::chrono::microseconds(200);
  static constexpr Nanos busy_poll_time = std::chrono::microseconds(100);
  static constexpr Nanos server_busy_poll_time = std::chrono::microseconds(30);
  static constexpr std::size_t threads_max = 64;

  RealLane();
  ~RealLane() override;

  /// The running fiber's lane, which must be a RealLane.
  static RealLane& current();

  void post(Task task) override;
  Nanos now() const override;
  FileTime wall_time() const override;
  std::uint64_t random() override;
  void run_offloaded(Priority priority, Task& work) override;
  void run_offloaded_brief(Task& work) override;
  bool is_short_of_processors() override;
  void run() override;
  void stop() override;

  // Lending, for threads of a program: core/runtime/lent_lane.cc.

  /// Before run(): threads that ask for something may run the lane themselves.
  void lend() { is_lent_ = true; }
  /// Runs `work` on a fiber. It counts as a call until it calls answered(). The calling thread runs
  /// the lane until `*is_done` is not 0 or, if `is_done` is null, while any fiber is ready. If
  /// another thread runs the lane or `may_run` is false, the work is posted and this returns at
  /// once.
  /// cost  no thread switch if the calling thread runs the lane
  void ask(Task work, const std::atomic<std::uint32_t>* is_done, bool may_run);
  void answered() { calls_.fetch_sub(1); }

  event_base* base() const { return base_; }
  /// From now on the lane busy-polls only while `expects_news()` holds, because polling delays a
  /// peer that needs this processor. With an empty function it always polls.
  void busy_poll_while(std::function<bool()> expects_news) {
    expects_news_ = std::move(expects_news);
  }

  /// Sets how long the lane busy-polls before it sleeps. The default is `busy_poll_time`.
  void set_busy_poll_time(Nanos time) { busy_poll_time_ = time; }

  /// From now on transfers stay on the lane while threads wait for a processor. That suits a brick,
  /// whose host runs other bricks: another thread would only add wake-ups.
  void keep_transfers_when_busy() { keeps_transfers_when_busy_ = true; }

  /// Polls the source until the lane sleeps. Returns false if it is being polled already.
  bool add_polled_source(PolledSource& source);
  void forget(PolledSource& source);

  /// Calls `handler` on a fiber of its own each time the process gets the signal.
  /// errors  addrinuse: the signal has a handler already
  Result<Void> on_signal(int signal, std::function<void()> handler);

 private:
  friend class FdWatch;
  /// When a thread lets go of a lent lane.
  enum class Stay : std::uint8_t {
    at_home,      ///< The thread in run(): calls have come, and all are answered.
    while_calls,  ///< It took the lane from a stuck thread: all calls are answered.
    until_done,   ///< Its own call is answered.
    while_busy    ///< Nothing is ready.
  };
  struct Runner {
    bool owns_lane = true;
    pid_t thread = 0;
    // Of a lent lane.
    Stay stay = Stay::at_home;
    const std::atomic<std::uint32_t>* is_done = nullptr;  ///< For until_done.
    int overtime = 0;                                     ///< Rounds since then.
    std::uint64_t calls_seen = 0;                         ///< Calls that had begun before it.
  };
  struct Job {
    Task* work;
    Fiber* fiber;
  };
  struct Signal {
    RealLane* lane;
    std::function<void()> handler;
    event* source;
  };

  void begin(Runner& runner);
  void loop(Runner& runner);
  void poll(Nanos until);
  bool busy_poll_finds_nothing();
  void record_yield(bool has_lost_processor, Nanos now);
  bool poll_sources();
  bool may_sleep();
  bool visit(Task& work, const std::atomic<std::uint32_t>* is_done);
  bool may_leave(Runner& runner);
  void leave();
  bool rest();
  void call_home();
  void drain_inbox();
  void hand_in(Fiber& fiber);
  void wake_from_outside();
  void serve_pool();
  void stand_by();
  bool watch(std::unique_lock<std::mutex>& lock);
  void add_standby_locked();
  bool report_end(FdWatch& watch, int fd);
  void wake_ended();

  event_base* base_;
  event* wakeup_ = nullptr;
  event* timer_ = nullptr;
  int wakeup_fd_;
  std::vector<std::unique_ptr<Signal>> signals_;
  std::atomic<bool> stop_ = false;
  std::uint64_t random_state_[2];
  std::function<bool()> expects_news_;
  Nanos busy_poll_time_ = busy_poll_time;
  bool keeps_transfers_when_busy_ = false;
  int empty_polls_ = 0;  // since the last poll that found work
  int crowding_ = 0;     // rises when a yield gives the processor away, and falls when it does not
  std::atomic<Nanos> crowded_until_{Nanos(0)};
  /// An epoll instance for FdWatch::watch_for_end(), and its event. Libevent reports an error of a
  /// socket like new data.
  int ends_fd_ = -1;
  event* ends_ = nullptr;
  std::vector<PolledSource*> polled_sources_;
  Runner* runner_ = nullptr;

  std::mutex inbox_mutex_;
  std::vector<Task> inbox_tasks_;
  std::vector<Fiber*> inbox_fibers_;
  std::atomic<bool> inbox_full_ = false;
  std::atomic<bool> polling_ = false;

  std::mutex pool_mutex_;
  std::condition_variable pool_wakeup_;
  std::array<std::deque<Job>, priority_count> jobs_;
  std::vector<std::thread> pool_;
  std::size_t pool_idle_ = 0;
  bool pool_stop_ = false;

  /// 0, or the number of the piece of brief work that the lane's thread is in.
  std::atomic<std::uint64_t> brief_ = 0;
  std::uint64_t brief_count_ = 0;
  std::atomic<bool> standby_asleep_ = false;
  std::mutex standby_mutex_;
  std::condition_variable standby_wakeup_;
  std::condition_variable watcher_wanted_;
  std::vector<std::thread> standbys_;
  std::size_t standby_spare_ = 0;
  bool has_watcher_ = false;
  bool standby_stop_ = false;
  std::condition_variable home_;  ///< The thread in run() waits on it, without the lane.
  bool ended_ = false;

  bool is_lent_ = false;
  std::atomic<bool> is_held_ = true;           ///< Some thread runs the lane.
  std::atomic<bool> is_home_called_ = false;   ///< The thread in run() is to take it.
  std::atomic<bool> is_home_waiting_ = false;  ///< It waits for the end of a long visit.
  std::atomic<std::uint32_t> calls_ = 0;       ///< Under way.
  std::atomic<std::uint64_t> calls_begun_ = 0;
  int visits_without_poll_ = 0;
};

/// Readiness of a non-blocking file descriptor. Does not own the descriptor. At most one fiber
/// waits in each direction.
class FdWatch {
 public:
  enum class Trigger : std::uint8_t {
    edge,  ///< read or write until EAGAIN before waiting
    level  ///< for reading only: unread data is reported again
  };
  /// errors  those of epoll_ctl(2)
  FdWatch(RealLane& lane, int fd, Trigger trigger = Trigger::edge);
  ~FdWatch();
  FdWatch(const FdWatch&) = delete;
  FdWatch& operator=(const FdWatch&) = delete;

  /// Suspends until the descriptor may be read from (or was closed by the peer).
  Wake wait_readable(Nanos deadline = never);
  /// Suspends until it may be written to.
  Wake wait_writable(Nanos deadline = never);
  /// Wakes the reader, which then checks again.
  void wake_readers() { readers_.wake_all(); }
  /// Whether it has become readable since this was asked last.
  bool has_news() { return std::exchange(readable_, false); }
  /// Suspends until has_news() would return true, or until wake_readers().
  Wake wait_news() { return readable_ ? Wake::signaled : readers_.wait(); }
  /// Makes may_have_ended() exact for a connected socket. Otherwise it always returns true.
  void watch_for_end();
  /// Whether a read may find an error or the end of the stream. A change wakes the reader.
  bool may_have_ended() const { return may_have_ended_; }

 private:
  friend class RealLane;
  void stop_watching_for_end();

  RealLane& lane_;
  event* event_;
  /// Armed only while a writer waits, because a unix socket fires each time its peer has read data.
  event* writable_event_ = nullptr;
  bool readable_ = true;
  bool may_have_ended_ = true;
  WaitQueue readers_;
  WaitQueue writers_;
};

}  // namespace ashlar
