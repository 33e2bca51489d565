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

/// News that no descriptor tells of, such as what another process writes to shared memory. A lane that was told to look out
/// does so after each of its turns, until it sleeps.
class Lookout {
 public:
  Lookout() = default;
  Lookout(const Lookout&) = delete;
  Lookout& operator=(const Lookout&) = delete;
  virtual ~Lookout() = default;
  /// Wakes who waits for news, if there is some, and says so.
  virtual bool look() = 0;
  /// From now on the lane has to be woken. It looks once more after this.
  virtual void rest() = 0;

 private:
  friend class RealLane;
  bool is_used_ = false;
};

/// A lane of the machine: libevent for readiness, signals and the wait for the next timer, a pool
/// of threads for blocking calls.
///
/// Who runs the lane: one thread at a time. Work given to offload_brief runs on that thread; a
/// second thread, the standby, looks every takeover_after whether the first one sleeps in the same
/// piece of work, and if so takes the lane over and goes on with the other fibers. The first
/// thread, when its call returns at last, hands the fiber to the new one and becomes a standby
/// itself.
///
/// How it waits: before it sleeps the lane looks for news for `busy_poll_time`, giving the processor away
/// between looks. A thread that sleeps takes 20 to 50 µs to wake on a virtual machine, longer than
/// a brick needs for most answers. Where news seldom comes that soon, the lane seldom lingers. Who serves others does so
/// for `server_busy_poll_time`: whether something comes is up to its clients, which need the processors, too.
///
/// A lane that is lent (lend()) has no thread of its own while a program is at work: who asks for
/// something runs the lane meanwhile. The thread in run() rests then, and comes back when a call is
/// left without anybody who waits on the lane, or when no more calls come.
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

  // Lending, for threads of a program: core/lent_lane.cc.

  /// Before run(): threads that ask for something may run the lane themselves.
  void lend() { is_lent_ = true; }
  /// Work for the lane that counts as a call until it says answered(), which it does on its fiber. The
  /// calling thread runs the lane itself until `is_done` is not 0, or, without it, as long as something is
  /// ready; unless another thread runs it, or `may_run` is false: then this returns at once.
  /// cost  no switch of threads, when this one runs the lane
  void ask(Task work, const std::atomic<std::uint32_t>* is_done, bool may_run);
  void answered() { calls_.fetch_sub(1); }

  event_base* base() const { return base_; }
  /// From now on the lane lingers only while `expects_news()` holds: for who waits for somebody that
  /// needs this processor, lingering is in the way. An empty function: always.
  void busy_poll_while(std::function<bool()> expects_news) {
    expects_news_ = std::move(expects_news);
  }

  /// How long it looks for news before it sleeps; from the start `busy_poll_time`.
  void set_busy_poll_time(Nanos time) { linger_ = time; }

  /// Looks there until it sleeps. False: it does already.
  bool look_out(Lookout& lookout);
  void forget(Lookout& lookout);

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
  bool lingers_in_vain();
  bool look_around();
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

  event_base* base_;
  event* wakeup_ = nullptr;
  event* timer_ = nullptr;
  int wakeup_fd_;
  std::vector<std::unique_ptr<Signal>> signals_;
  std::atomic<bool> stop_ = false;
  std::uint64_t random_state_[2];
  std::function<bool()> expects_news_;
  Nanos linger_ = busy_poll_time;
  int vain_lingers_ = 0;  // since the last that saw news
  std::vector<Lookout*> lookouts_;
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

/// Readiness of a non-blocking file descriptor. Does not own the descriptor. At most one fiber waits
/// in each direction.
class FdWatch {
 public:
  enum class Trigger : std::uint8_t {
    edge,  ///< read or write until EAGAIN before waiting
    level  ///< for reading only: whatever is left is told of again
  };
  /// errors  whatever epoll_ctl(2) gives
  FdWatch(RealLane& lane, int fd, Trigger trigger = Trigger::edge);
  ~FdWatch();
  FdWatch(const FdWatch&) = delete;
  FdWatch& operator=(const FdWatch&) = delete;

  /// Suspends until the descriptor may be read from (or was closed by the peer).
  Wake wait_readable(Nanos deadline = never);
  /// Suspends until it may be written to.
  Wake wait_writable(Nanos deadline = never);
  /// Whoever waits to read looks again.
  void wake_readers() { readers_.wake_all(); }
  /// Whether it has become readable since this was asked last.
  bool has_news() { return std::exchange(readable_, false); }
  /// Suspends until it has news, or wake_readers().
  Wake wait_news() { return readable_ ? Wake::signaled : readers_.wait(); }

 private:
  RealLane& lane_;
  event* event_;
  /// Made and set only for who waits: a unix socket tells each time its peer has read something.
  event* writable_event_ = nullptr;
  bool readable_ = true;
  WaitQueue readers_;
  WaitQueue writers_;
};

}  // namespace ashlar
