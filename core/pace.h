// Chooses between the lane's thread and the pool for disk I/O, by the disk's recent latency.
#pragma once

#include <algorithm>

#include "core/lane.h"

namespace ashlar {

/// A moving average of the time that one kind of work, such as the reads of one disk, takes on the
/// lane's thread. It decides whether the next call runs there or in the pool. Used on one lane.
class Pace {
 public:
  /// Whether the calling fiber's work should run on the lane's thread. Suspends, so that other
  /// ready fibers with such work are counted too.
  bool is_brief() {
    ++asking_;
    this_fiber::yield();
    const bool is_alone = asking_-- == 1;
    return (is_alone && usual_ < alone_max) || is_quick() || ++in_pool_ % try_again_after == 0;
  }
  /// Whether the work runs on the lane's thread even if other fibers wait with such work.
  bool is_quick() const {
    return usual_ < crowd_max || (usual_ < busy_max && Lane::current().is_short_of_processors());
  }
  /// Records how long the work took on the lane's thread.
  void took(Nanos time) {
    const Nanos change = std::min(time, counted_max) - usual_;
    usual_ += change / (change > Nanos(0) ? memory_of_slow : memory_of_quick);
  }

 private:
  /// The cost of two switches to a sleeping thread. Shorter work gains nothing from the pool.
  static constexpr Nanos crowd_max = std::chrono::microseconds(50);
  /// The limit when no other fiber is waiting: only requests that arrive meanwhile are delayed.
  static constexpr Nanos alone_max = std::chrono::microseconds(150);
  /// The limit when processors are scarce: a pool thread would wait as long for one, and cost more.
  static constexpr Nanos busy_max = std::chrono::microseconds(600);
  static constexpr Nanos counted_max = std::chrono::microseconds(1000);
  /// Each sample has the weight 1/N, so a single slow call does not change the decision.
  static constexpr int memory_of_slow = 32, memory_of_quick = 8;
  /// While work goes to the pool, one call in so many runs on the lane's thread to measure the
  /// disk.
  static constexpr unsigned try_again_after = 64;

  Nanos usual_{0};
  unsigned asking_ = 0;
  unsigned in_pool_ = 0;
};

/// Runs `fn`, which waits for a disk: as offload_brief while the disk is quick, as offload while it
/// is not. `fn` waits for the disk `accesses` times. Same rules as offload. Suspends.
template <class F>
auto offload_paced(Pace& pace, F&& fn, Priority priority = Priority::normal,
                   std::size_t accesses = 1) {
  if (!pace.is_brief()) return offload(fn, priority);
  const Lane& lane = Lane::current();
  struct Timer {
    Pace& pace;
    const Lane& lane;
    const Nanos began;
    const Nanos::rep accesses;
    ~Timer() { pace.took((lane.now() - began) / accesses); }
  } const timer{pace, lane, lane.now(), static_cast<Nanos::rep>(accesses)};
  return offload_brief(fn);
}

}  // namespace ashlar
