#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/loader.h"
#include "tests/sim/shape.h"

namespace ashlar::sim {

class Cluster;

/// Everything that decides a history.
struct Plan {
  Shape shape;
  std::uint64_t seed = 0;
  std::uint64_t schedule = 0;     ///< See Streams.
  std::set<std::string> skipped;  ///< See Selection.
  bool is_detailed = false;       ///< Traces the messages, and logs to standard error.
  /// If set, this starts the cluster and takes the place of the drawn operations and faults.
  std::function<void(Cluster&)> course = {};
  std::uint64_t timeout_s = 86'400;  ///< A history that takes more virtual time ends the program.
};

struct Outcome {
  bool can_run = true;     ///< False where bricks cannot be made.
  std::uint64_t hash = 0;  ///< Of the whole history.
  std::vector<std::string> problems = {};
  std::string report = {};  ///< The problems and what led to the first; empty when all was well.
  std::map<std::string, std::size_t, std::less<>> marks = {};
  std::map<std::string, std::size_t> requests = {};  ///< See Trace.
  double virtual_s = 0;
  std::set<std::string> parts = {};  ///< That ran, and could be skipped.
};

/// One history of one cluster: workers and faults, then heal, then a look at everything.
Outcome run(const Plan& plan, XlatorLoader& loader);

}  // namespace ashlar::sim
