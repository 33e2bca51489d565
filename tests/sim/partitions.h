// Partitions and pauses of the two servers of a replica 2 volume, its witnesses and its clients.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"

namespace ashlar::sim {

/// Several faults overlap, and each ends at a time of its own. Everything suspends.
class Partitions {
 public:
  explicit Partitions(Cluster& cluster) : cluster_(cluster) {}

  /// Calls `work` after each of several steps, and ends all faults.
  void run(const std::function<void()>& work);

 private:
  std::uint64_t draw(std::uint64_t bound) { return cluster_.streams().phases.below(bound); }
  void begin_fault();
  void end_fault();
  void disturb(const std::vector<std::string>& links);
  std::vector<std::string> links_of_server(std::size_t brick) const;

  Cluster& cluster_;
  std::vector<std::function<void()>> remedies_;
};

}  // namespace ashlar::sim
