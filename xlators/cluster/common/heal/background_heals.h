// The queue of the heals that a client runs.
#pragma once

#include "core/sync.h"

namespace ashlar::cluster {

/// Runs a client's heals beside its fops, a limited number at a time.
class BackgroundHeals {
 public:
  explicit BackgroundHeals(Nursery& nursery) : nursery_(nursery) {}

  struct Limits {
    std::size_t running = 0, waiting = 0;
  };
  /// Queues `heal`. Returns false if the queue is full; a later fop notices the need again.
  bool add(const Limits& limits, Task heal) {
    if (limits.running == 0) return false;
    if (running_ >= limits.running && waiting_ >= limits.waiting) return false;
    ++waiting_;
    nursery_.spawn([this, limits, heal = std::move(heal)]() mutable {
      const Wake turn = ended_.wait_until([&] { return running_ < limits.running; });
      --waiting_;
      if (turn != Wake::signaled) return;
      ++running_;
      heal();
      --running_;
      ended_.notify_all();
    });
    return true;
  }
  std::size_t running() const { return running_; }
  std::size_t waiting() const { return waiting_; }

 private:
  Nursery& nursery_;
  std::size_t running_ = 0, waiting_ = 0;
  Condition ended_;
};

}  // namespace ashlar::cluster
