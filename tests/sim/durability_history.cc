// A history in which any number of disks fail while applications work and files migrate.
#include <vector>

#include "tests/sim/check.h"
#include "tests/sim/faults.h"
#include "tests/sim/history.h"
#include "tests/sim/operator.h"
#include "tests/sim/syncing_worker.h"

namespace ashlar::sim {
namespace {

void fail_any_disks(Cluster& cluster, std::vector<SyncingWorker>& workers, Operator& keeper) {
  constexpr std::size_t pattern_bricks = 12;
  constexpr int operations = 6;
  RandomStream& random = cluster.streams().phases;
  FailingDisks disks{.lose_power = random.one_in(2) || cluster.shape().fails_after_sync};
  const bool fails_all = random.one_in(2);
  for (std::size_t i = 0; i < pattern_bricks; ++i)
    disks.pattern.push_back(random.one_in(2) || fails_all);
  Faults faults(cluster, std::move(disks));
  faults.begin(1 + random.below(3), operations * workers.size() / 2);
  Nursery nursery;
  for (SyncingWorker& worker : workers) nursery.spawn([&worker] { worker.run(operations); });
  if (cluster.shape().grows) {
    this_fiber::sleep_for(std::chrono::milliseconds(random.below(2000)));
    keeper.act();
  }
  nursery.join();
  faults.end();
}

}  // namespace

void test_durability(Cluster& cluster) {
  constexpr std::size_t applications = 3;
  constexpr int rounds = 2;
  std::vector<SyncingWorker> workers;
  workers.reserve(applications);
  for (std::size_t i = 0; i < applications; ++i)
    workers.emplace_back(cluster, i % Cluster::clients, i + 1).prepare();
  Domains unused(cluster.trace(), 0, false);
  Operator keeper(cluster, unused);
  bool is_recovered = true;
  for (int round = 0; round < rounds && is_recovered; ++round) {
    fail_any_disks(cluster, workers, keeper);
    is_recovered = settle(cluster, 0);  // heal need not be able to repair what was never synced
    cluster.crash(*cluster.client(0));  // one client with empty caches, and one that saw the faults
    this_fiber::sleep_for(std::chrono::seconds(2));
    for (std::size_t client = 0; client < Cluster::clients; ++client)
      for (SyncingWorker& worker : workers) worker.verify(client);
  }
  keeper.join();
  if (!cluster.shape().has_redundancy()) return;
  for (SyncingWorker& worker : workers) worker.remove_unsynced();
  if (!settle(cluster)) return cluster.trace().wrong("recovery does not finish");
  check_copies(cluster);
}

}  // namespace ashlar::sim
