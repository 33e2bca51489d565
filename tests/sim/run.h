#pragma once

#include <cstdint>
#include <string>

#include "tests/sim/cluster.h"

namespace ashlar::sim {

struct Outcome {
  bool can_run = true;               ///< False where bricks cannot be made.
  std::uint64_t hash = 0;            ///< Of the whole history.
  std::string report = {};           ///< What was wrong and how it came; empty when all was well.
  std::size_t puts = 0, copies = 0;  ///< See Trace::puts.
};

/// One history of one cluster: workers and faults, then heal, then a look at everything.
Outcome run(const Shape& shape, std::uint64_t seed, XlatorLoader& loader);

}  // namespace ashlar::sim
