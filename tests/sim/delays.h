// Delays: pauses, slow links and slow disks, none of which may cost an error or a lock.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"

namespace ashlar::sim {

/// Delays one brick or process after another, each for less than the ping timeout. A paused process
/// neither sends nor receives, but its timers keep running, as during an outage of its network.
class Delays {
 public:
  explicit Delays(Cluster& cluster) : cluster_(cluster), random_(cluster.streams().delays.fork()) {}

  /// Calls `work` several times, and begins a delay during each call. Suspends.
  void run(const std::function<void()>& work);

 private:
  void delay_process(RandomStream& random, Nanos length);
  void delay_server(RandomStream& random, std::size_t member, Nanos length);
  void limit_links(RandomStream& random, const std::vector<std::string>& links, Nanos length);

  Cluster& cluster_;
  RandomStream random_;
};

}  // namespace ashlar::sim
