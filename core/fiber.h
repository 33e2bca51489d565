// Fibers, cancellation, and the queue on which fibers wait (docs/internals/runtime.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>

namespace ashlar {

class Lane;
class Nursery;
class WaitQueue;

using Nanos = std::chrono::nanoseconds;
/// Deadline that never comes.
inline constexpr Nanos never = Nanos::max();
using Task = std::move_only_function<void()>;

/// Why a wait ended.
enum class Wake : std::uint8_t { signaled, timed_out, canceled };

/// A stackful coroutine of one lane. Fibers are pooled: one that ends its task takes the next.
/// Stacks have a guard page below them; see stack_bytes for their size.
/// cost  about 0.1 µs to hand over to another fiber, no allocation when the pool has one
class Fiber {
 public:
  static constexpr std::size_t stack_bytes = 128 * 1024;

  struct Impl;
  explicit Fiber(Lane& lane);
  ~Fiber();
  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;

  Lane& lane() const { return lane_; }
  /// True if the fiber has been asked to end and is not shielded.
  bool stopping() const { return cancel_requested_ && shields_ == 0; }
  /// Asks the fiber to end: its interruptible wait, now or next, ends with Wake::canceled.
  void request_cancel();

 private:
  friend class Lane;
  friend class WaitQueue;
  friend class Nursery;
  friend class Shield;
  friend class NoSuspend;

  Lane& lane_;
  std::unique_ptr<Impl> impl_;
  Task task_;
  struct Waiter* waiting_ = nullptr;  ///< Where it sleeps, on its own stack.
  Fiber* next_ready_ = nullptr;       ///< Run queue or free list.
  Nursery* nursery_ = nullptr;
  Fiber* sibling_before_ = nullptr;
  Fiber* sibling_after_ = nullptr;
  int shields_ = 0;
  int no_suspend_ = 0;
  bool cancel_requested_ = false;
};

/// While a Shield exists, the calling fiber does not see cancellation. Use it around cleanup that
/// suspends, such as an unlock.
class Shield {
 public:
  Shield();
  ~Shield();
  Shield(const Shield&) = delete;
  Shield& operator=(const Shield&) = delete;

 private:
  Fiber& fiber_;
};

/// While a NoSuspend exists, a suspension of the calling fiber aborts the process.
class NoSuspend {
 public:
  NoSuspend();
  ~NoSuspend();
  NoSuspend(const NoSuspend&) = delete;
  NoSuspend& operator=(const NoSuspend&) = delete;

 private:
  Fiber* fiber_;
};

/// A first-in, first-out queue of sleeping fibers. All other waits are built on it.
class WaitQueue {
 public:
  WaitQueue() = default;
  ~WaitQueue();
  WaitQueue(const WaitQueue&) = delete;
  WaitQueue& operator=(const WaitQueue&) = delete;

  /// Sleeps until woken, until `deadline` (lane time), or, unless shielded, canceled. Suspends.
  Wake wait(Nanos deadline = never);
  /// Returns false if no fiber waits.
  bool wake_one();
  void wake_all();
  bool empty() const { return first_ == nullptr; }

 private:
  friend class Fiber;
  friend class Lane;
  void remove(struct Waiter& waiter);
  struct Waiter* first_ = nullptr;
  struct Waiter* last_ = nullptr;
};

namespace this_fiber {

/// The running fiber. Aborts if called outside a fiber.
Fiber& get();
bool exists();
/// See Fiber::stopping.
bool stopping();
/// Lets every other ready fiber run first. Suspends.
void yield();
/// Suspends.
Wake sleep_until(Nanos deadline);
Wake sleep_for(Nanos duration);

}  // namespace this_fiber
}  // namespace ashlar
