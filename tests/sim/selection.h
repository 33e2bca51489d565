// Selection: which kinds of operations and faults a history has, and which parts of it are skipped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "core/runtime/random_stream.h"

namespace ashlar::sim {

/// Leaving kinds out reaches states that a uniform mix does not: a history without unlink fills its
/// directories, and one with a single kind of fault repeats it.
class Selection {
 public:
  /// skipped  names of bursts, workers and faults; tests/sim/shrink.py looks for the longest list
  Selection(RandomStream random, std::set<std::string> skipped)
      : operations_(mostly_ones(random)),
        faults_(mostly_ones(random)),
        skipped_(std::move(skipped)) {}

  bool has_operation(std::size_t kind) const { return (operations_ >> kind & 1) != 0; }
  bool has_fault(std::size_t kind) const { return (faults_ >> kind & 1) != 0; }

  /// Returns whether this part of the history is to run, and then records it.
  bool admits(const std::string& part) {
    if (skipped_.contains(part)) return false;
    parts_.insert(part);
    return true;
  }
  const std::set<std::string>& parts() const { return parts_; }

 private:
  static std::uint64_t mostly_ones(RandomStream& random) {
    const std::uint64_t first = random.next();
    return first | random.next();
  }

  const std::uint64_t operations_, faults_;
  const std::set<std::string> skipped_;
  std::set<std::string> parts_;
};

}  // namespace ashlar::sim
