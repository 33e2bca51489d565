// The courses that a history can take, and the wait for self-heal that they use.
#pragma once

#include <cstdint>

#include "tests/sim/cluster.h"

namespace ashlar::sim {

/// Faults that begin at random are about so many operations of applications apart.
inline constexpr std::uint64_t fault_spacing = 24;

/// For the guarantees `crashes` and `redundancy`: compares the applications' results with a model.
void test_against_model(Cluster& cluster);

/// For the guarantee `durability`: any disks fail, and what was synced must survive.
void test_durability(Cluster& cluster);

/// For the guarantee `outages`: servers fail and stay away, and the others must serve everything.
void test_outages(Cluster& cluster);

/// After this time a change precedes the bricks' checkpoints by more than the margin of recovery.
inline constexpr Nanos aging_time = std::chrono::seconds(190);

/// In half of the calls, lets all earlier changes grow old. After a power loss, the bricks then
/// list their changes from the index of recent changes, and not by a scan.
inline void perhaps_let_changes_age(Cluster& cluster) {
  if (cluster.shape().has_redundancy() && cluster.streams().phases.one_in(2))
    this_fiber::sleep_for(aging_time);
}

/// Waits until self-heal has nothing left to do, for at most `timers` times cluster.heal-timeout
/// and a minute. Returns false if it has not finished.
bool settle(Cluster& cluster, int timers = 3);
/// A brick learns of a write-back that has failed in the background at its next checkpoint. Heal
/// cannot begin before that.
void await_checkpoints_of_damaged_disks(Cluster& cluster);

}  // namespace ashlar::sim
