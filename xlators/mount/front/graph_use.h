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

}  // namespace ashlar::front
