#pragma once

#include <gtest/gtest.h>

#include <memory>

#include "core/graph.h"
#include "core/runtime/sim_lane.h"

namespace ashlar {

/// A running graph on a simulated lane. Null, with a failure noted, when it does not start.
inline std::unique_ptr<Graph> start_graph(SimLane& lane, XlatorLoader& loader,
                                          const GraphSpec& spec) {
  auto built = Graph::build(spec, loader, lane, 0, 1024);
  if (!built) {
    ADD_FAILURE() << describe(built.error());
    return nullptr;
  }
  if (Result<Void> up = (*built)->start(); !up) {
    ADD_FAILURE() << describe(up.error());
    return nullptr;
  }
  return *std::move(built);
}

/// Locks that are held or waited for at a features/locks, one a line of its state dump.
inline std::size_t locks_of(const Xlator& locks) {
  StateDump dump;
  locks.dump(dump);
  std::size_t count = 0;
  for (const std::string_view state : {"(ACTIVE)", "(BLOCKED)"})
    for (std::size_t at = dump.text().find(state); at != std::string::npos;
         at = dump.text().find(state, at + 1))
      ++count;
  return count;
}

}  // namespace ashlar
