// Synchronization between the fibers of one lane, and running fibers in parallel
// (docs/internals/runtime.md).
#pragma once

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "core/fiber.h"
#include "core/lane.h"

namespace ashlar {

/// Mutual exclusion of fibers across suspension points, first come first served.
class Mutex {
 public:
  /// Suspends while another fiber holds it. Not interruptible.
  void lock();
  bool try_lock();
  void unlock();
  bool is_locked() const { return locked_; }

 private:
  bool locked_ = false;
  WaitQueue waiters_;
};

/// Something that fibers wait for. Check the predicate again after each wait.
class Condition {
 public:
  /// Waits until notified. Suspends.
  Wake wait(Nanos deadline = never) { return queue_.wait(deadline); }
  /// Waits until `holds()`; Wake::signaled means that it does. Suspends.
  template <class Predicate>
  Wake wait_until(Predicate holds, Nanos deadline = never) {
    while (!holds())
      if (Wake wake = queue_.wait(deadline); wake != Wake::signaled) return wake;
    return Wake::signaled;
  }
  void notify_one() { queue_.wake_one(); }
  void notify_all() { queue_.wake_all(); }

 private:
  WaitQueue queue_;
};

/// Counts permits, first come first served.
class Semaphore {
 public:
  explicit Semaphore(std::size_t permits) : permits_(permits) {}
  /// Suspends while there is no permit; canceled or timed_out means that none was taken.
  Wake acquire(Nanos deadline = never);
  void release();
  /// Adds permits, or takes them away as they come back.
  void resize(std::ptrdiff_t difference);

 private:
  std::ptrdiff_t permits_;
  WaitQueue waiters_;
};

/// Owns fibers: none of them outlives it. close() or join() before the destructor.
class Nursery {
 public:
  Nursery() = default;
  ~Nursery();
  Nursery(const Nursery&) = delete;
  Nursery& operator=(const Nursery&) = delete;

  /// Starts a fiber that the nursery awaits.
  Fiber& spawn(Task task);
  /// Awaits all fibers, also those spawned meanwhile. Suspends; not interruptible.
  void join();
  /// Asks all fibers to end and awaits them. Suspends; not interruptible.
  void close();
  bool is_closing() const { return closing_; }
  std::size_t size() const { return count_; }

 private:
  friend class Lane;
  void ended(Fiber& fiber);
  Fiber* first_ = nullptr;
  std::size_t count_ = 0;
  bool closing_ = false;
  WaitQueue empty_;
};

/// Runs `fn(child)` for each child, all at once, and gives the answers in order. The last child is
/// served on the calling fiber, so one child costs no switch. Suspends.
template <class Children, class F>
auto parallel(Children&& children, F&& fn)
    -> std::vector<std::invoke_result_t<F&, decltype(*std::begin(children))>> {
  using R = std::invoke_result_t<F&, decltype(*std::begin(children))>;
  const std::size_t count = std::size(children);
  std::vector<std::optional<R>> slots(count);
  Nursery nursery;
  auto child = std::begin(children);
  for (std::size_t i = 0; i + 1 < count; ++i, ++child)
    nursery.spawn([&fn, &slot = slots[i], child] { slot.emplace(fn(*child)); });
  if (count > 0) slots[count - 1].emplace(fn(*child));
  nursery.join();
  std::vector<R> answers;
  answers.reserve(count);
  for (auto& slot : slots) answers.push_back(std::move(*slot));
  return answers;
}

/// Runs `fn(child)` for each child, all at once, and returns as soon as `enough(answers)` holds or
/// every answer is in; answers not yet in are empty. The rest finishes in `rest`, so `fn` and the
/// children must own or outlive, as `rest` does, all that they touch. Suspends.
template <class Children, class F, class Enough>
auto parallel_until(Nursery& rest, Children children, F fn, Enough enough)
    -> std::vector<std::optional<std::invoke_result_t<F&, decltype(*std::begin(children))>>> {
  using R = std::invoke_result_t<F&, decltype(*std::begin(children))>;
  struct Shared {
    Children children;
    F fn;
    std::vector<std::optional<R>> answers;
    std::size_t done = 0;
    Condition changed;
  };
  auto shared = std::make_shared<Shared>(std::move(children), std::move(fn));
  const std::size_t count = std::size(shared->children);
  shared->answers.resize(count);
  auto child = std::begin(shared->children);
  for (std::size_t i = 0; i < count; ++i, ++child) {
    rest.spawn([shared, i, child] {
      auto answer = shared->fn(*child);
      shared->answers[i].emplace(std::move(answer));
      ++shared->done;
      shared->changed.notify_all();
    });
  }
  Shield shield;  // the caller's answer is due even when it is asked to stop
  shared->changed.wait_until([&] { return shared->done == count || enough(shared->answers); });
  return shared->answers;
}

}  // namespace ashlar
