// Lane: an event loop that runs fibers, and the offloading of blocking calls
// (docs/internals/runtime.md).
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "core/fiber.h"
#include "core/iatt.h"

namespace ashlar {

/// Urgency of work for the offload pool, most urgent first (see performance/io-threads).
enum class Priority : std::uint8_t { high, normal, low, least };
inline constexpr std::size_t priority_count = 4;

/// One thread of control: a queue of ready fibers, timers, and the only way to the clock, to
/// randomness, to blocking calls and to readiness of file descriptors. Everything that a lane's
/// fibers share needs no lock against other threads. RealLane runs on the host, SimLane on a
/// seeded scheduler with virtual time.
class Lane {
 public:
  virtual ~Lane();
  Lane(const Lane&) = delete;
  Lane& operator=(const Lane&) = delete;

  /// The lane of the calling fiber. Aborts if called outside a lane.
  static Lane& current();

  /// Starts a detached fiber; for main functions and Nursery. From the lane only.
  /// The fiber runs when the lane gets to it, not now.
  Fiber& spawn(Task task);
  /// Hands a task to the lane from any thread; it runs on a fiber of its own.
  virtual void post(Task task) = 0;

  /// Monotonic time since an arbitrary origin.
  virtual Nanos now() const = 0;
  /// Time of day, as files carry it.
  virtual FileTime wall_time() const = 0;
  virtual std::uint64_t random() = 0;
  Gfid new_gfid() { return Gfid::from_random(random(), random()); }

  /// Runs `work`, which may block, without stalling the lane; returns when it is done. `work` must
  /// not touch what other fibers may change meanwhile, nor copy inode or fd references. Suspends.
  virtual void run_offloaded(Priority priority, Task& work) = 0;
  /// As run_offloaded, for work that rarely blocks: see offload_brief.
  virtual void run_offloaded_brief(Task& work) = 0;
  /// Whether threads wait for processors, so that one more would be of no use.
  virtual bool is_short_of_processors() { return false; }

  /// The number of fibers that have a task.
  std::size_t live_fibers() const { return live_fibers_; }

  /// Runs until stop(), on the calling thread.
  virtual void run() = 0;
  /// From any fiber of the lane: run() returns soon.
  virtual void stop() = 0;

 protected:
  Lane() = default;

  /// Resumes the fiber until it suspends or its task ends. False when the calling thread lost the
  /// lane meanwhile, see leave_thread.
  bool resume(Fiber& fiber);
  /// Called on the running fiber when its thread has lost the lane to another one: frees the
  /// thread, then calls `on_left` there, which hands the fiber to the lane's new thread.
  void leave_thread(Fiber& fiber, Task on_left);
  void make_ready(Fiber& fiber);
  /// Called on the running fiber: sleeps until it is made ready.
  void suspend(Fiber& fiber);
  /// Wakes the sleepers whose deadline has come.
  void fire_timers();
  /// Deadline of the first sleeper, or never.
  Nanos next_timer() const;
  /// Takes the next ready fiber; nullptr when there is none. SimLane draws one at random.
  virtual Fiber* take_ready();
  bool has_ready() const { return ready_first_ != nullptr; }
  /// Frees the pooled fibers that have not been needed for some seconds, except for a few. Returns
  /// whether it has freed any. Call it outside a fiber, and again at next_fiber_release().
  bool release_idle_fibers();
  Nanos next_fiber_release() const { return fiber_release_due_; }

  static Lane*& current_slot();

  Fiber* ready_first_ = nullptr;
  Fiber* ready_last_ = nullptr;
  std::size_t ready_count_ = 0;
  std::size_t live_fibers_ = 0;

 private:
  friend class Fiber;
  friend class WaitQueue;
  friend class Shield;
  friend class NoSuspend;
  friend Fiber& this_fiber::get();
  friend bool this_fiber::exists();
  friend void this_fiber::yield();

  void recycle(Fiber& fiber);
  static void fiber_main(Fiber& fiber);

  Fiber* running_ = nullptr;
  std::vector<std::unique_ptr<Fiber>> fibers_;
  std::vector<Fiber*> free_;
  std::size_t unused_fibers_ = 0;  ///< The smallest size of free_ since the last release.
  Nanos fiber_release_due_ = never;
  std::multimap<Nanos, struct Waiter*> timers_;
};

namespace detail {

/// Calls `run(task)` with a task that stores the value of `fn`, and gives the value.
template <class F, class Run>
auto value_of_task(F& fn, Run run) -> std::invoke_result_t<F&> {
  using R = std::invoke_result_t<F&>;
  if constexpr (std::is_void_v<R>) {
    Task task = [&fn] { fn(); };
    run(task);
  } else {
    std::optional<R> value;
    Task task = [&fn, &value] { value.emplace(fn()); };
    run(task);
    return std::move(*value);
  }
}

}  // namespace detail

/// Runs `fn`, which blocks, on a thread of the pool, and returns its value. Suspends.
/// `fn` touches nothing that other fibers may change meanwhile, and copies no Ref.
/// cost  RealLane: two thread switches, tens of µs
template <class F>
auto offload(F&& fn, Priority priority = Priority::normal) {
  return detail::value_of_task(fn,
                               [&](Task& task) { Lane::current().run_offloaded(priority, task); });
}

/// Runs `fn`, which seldom blocks for long (page cache, metadata in memory), and returns its value.
/// Same rules as offload. Suspends.
/// cost  RealLane: about 20 ns, on the calling thread; should `fn` take longer than a fraction of a
///       millisecond, another thread takes the lane over meanwhile
template <class F>
auto offload_brief(F&& fn) {
  return detail::value_of_task(fn, [](Task& task) { Lane::current().run_offloaded_brief(task); });
}

}  // namespace ashlar
