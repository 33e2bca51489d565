#pragma once

#include <map>

#include "core/runtime/sim_lane.h"

namespace ashlar::sim {

/// Counts the operations of applications. Faults are scheduled by this count, which does not depend
/// on how many messages or fibers the product needs for an operation.
class Progress {
 public:
  explicit Progress(SimLane& lane) : lane_(lane) {}

  /// Starts `task` on a fiber of its own after `operations` more operations have begun and
  /// `switches` fiber switches have followed.
  void spawn_after(std::uint64_t operations, std::uint64_t switches, Task task) {
    if (operations == 0) return lane_.spawn_after(switches, std::move(task));
    due_.emplace(operations_ + operations, Due{switches, std::move(task)});
  }
  /// An application calls this when it begins an operation.
  void count_operation() {
    ++operations_;
    for (; !due_.empty() && due_.begin()->first <= operations_; due_.erase(due_.begin()))
      lane_.spawn_after(due_.begin()->second.switches, std::move(due_.begin()->second.task));
  }

 private:
  struct Due {
    std::uint64_t switches;
    Task task;
  };

  SimLane& lane_;
  std::uint64_t operations_ = 0;
  std::multimap<std::uint64_t, Due> due_;
};

}  // namespace ashlar::sim
