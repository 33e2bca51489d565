// Counts the requests in flight on a graph, so that a graph switch can wait for them.
#pragma once

#include "core/graph.h"
#include "core/sync.h"

namespace ashlar::front {

/// A graph and the number of requests in flight on it.
struct GraphUse {
  Graph* graph = nullptr;
  std::size_t in_flight = 0;
  Condition changed;

  void left() {
    if (--in_flight == 0) changed.notify_all();
  }
  /// Suspends until no request is in flight, or until `deadline` (lane time).
  void wait_unused(Nanos deadline = never) {
    changed.wait_until([this] { return in_flight == 0; }, deadline);
  }
};

/// Counts the non-blocking lock requests whose outcome is not recorded yet. A graph switch waits
/// for them without a limit, because it transfers only the recorded locks.
class LockRequests {
 public:
  /// Runs `work`, which sends a request and records its outcome. Suspends.
  template <class Work>
  auto run(Work work) {
    ++count_;
    auto outcome = work();
    if (--count_ == 0) ended_.notify_all();
    return outcome;
  }
  /// Suspends.
  void wait_for_all() {
    ended_.wait_until([this] { return count_ == 0; });
  }

 private:
  std::size_t count_ = 0;
  Condition ended_;
};

}  // namespace ashlar::front
