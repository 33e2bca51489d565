#pragma once

#include <cstdint>

#include "core/runtime/random_stream.h"

namespace ashlar::sim {

/// The random streams of one history. Each part of the simulation draws from its own stream, so a
/// change to the product that adds a message or a fiber does not change the volume options, the
/// operations or the faults of a seed. It still changes how they interleave.
///
/// Add a new stream at the end: each stream depends on the number of streams declared before it.
class Streams {
  RandomStream source_;

 public:
  /// A `schedule` other than 0 changes only how fibers and messages interleave.
  explicit Streams(std::uint64_t seed, std::uint64_t schedule = 0)
      : source_(RandomStream(seed).fork()) {
    if (schedule == 0) return;
    scheduler = RandomStream(scheduler.next() + schedule).fork();
    network = RandomStream(network.next() + schedule).fork();
  }

  RandomStream product = source_.fork();    ///< Lane::random().
  RandomStream scheduler = source_.fork();  ///< The order of fibers and the duration of disk work.
  RandomStream network = source_.fork();    ///< Delays and splits of messages.
  RandomStream options = source_.fork();    ///< Volume options.
  RandomStream phases = source_.fork();     ///< The phases that the history goes through.
  RandomStream workload = source_.fork();   ///< The operations of applications.
  RandomStream faults = source_.fork();     ///< Kind, target, start and duration of faults.
  RandomStream commands = source_.fork();   ///< add-brick, remove-brick and rebalance.
  RandomStream disks = source_.fork();      ///< Which sectors fail or survive a power loss.
  RandomStream recounts = source_.fork();   ///< When bricks count their quota usage.
  RandomStream checks = source_.fork();     ///< When the volume check runs, and when it is killed.
  RandomStream swarm = source_.fork();      ///< Which kinds of operations and faults there are.
  RandomStream races = source_.fork();   ///< The operations of racing applications and the lister.
  RandomStream locks = source_.fork();   ///< The phase of lock_users.h.
  RandomStream delays = source_.fork();  ///< Pauses, slow links and slow disks.
  RandomStream rot = source_.fork();     ///< When and where disks change bytes.
};

}  // namespace ashlar::sim
