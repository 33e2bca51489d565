// Opens the files that a graph switch or a restart could not open because their bricks were
// unreachable. See docs/internals/clients.md.
#pragma once

#include <cstdint>

#include "core/graph.h"
#include "core/sync.h"

namespace ashlar::fuse {

class Bridge;

class Reopener {
 public:
  explicit Reopener(Bridge& bridge) : bridge_(bridge) {}

  /// Tries to open the file of a handle that awaits its brick, for a request on `graph`. The handle
  /// shows the outcome. Suspends.
  void reopen_now(Graph& graph, std::uint64_t handle);
  /// Keeps trying in the background while any handle awaits its brick, so that the bricks keep an
  /// idle file when its last name is removed.
  void start();
  /// Suspends.
  void close() { background_.close(); }

 private:
  void run();
  void record(std::uint64_t id, const FdPtr& old, const Result<FdPtr>& opened);

  Bridge& bridge_;
  bool is_running_ = false;
  Nursery background_;
};

}  // namespace ashlar::fuse
